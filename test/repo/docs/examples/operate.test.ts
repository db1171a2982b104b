import { testPages } from './pages.js';

testPages('operate');
