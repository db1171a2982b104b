// @module-tag postgres
import { testRollingUpgrade } from './cluster-cases.js';

testRollingUpgrade('postgres');
