import { testPages } from './pages.js';

testPages('recipes');
