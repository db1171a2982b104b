import { testPages } from './pages.js';

testPages('guide');
