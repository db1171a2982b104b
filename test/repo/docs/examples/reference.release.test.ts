import { testPages } from './pages.js';

testPages('reference');
