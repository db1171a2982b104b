// @module-tag postgres
import { PREVIOUS_RELEASE } from '../released-build.js';
import { testRollingUpgrade } from './since-0-4-cases.js';

testRollingUpgrade([PREVIOUS_RELEASE], ['postgres']);
