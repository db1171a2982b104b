import { testPages } from './pages.js';

testPages('nest');
