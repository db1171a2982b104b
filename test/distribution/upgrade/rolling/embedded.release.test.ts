import { testRollingUpgrade } from './cluster-cases.js';

testRollingUpgrade('embedded');
