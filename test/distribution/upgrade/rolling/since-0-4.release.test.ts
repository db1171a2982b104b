// @module-tag postgres
import { OLDER_RELEASES, PREVIOUS_RELEASE } from '../released-build.js';
import { testRollingUpgrade } from './since-0-4-cases.js';

testRollingUpgrade([PREVIOUS_RELEASE], ['embedded']);
testRollingUpgrade(OLDER_RELEASES, ['postgres', 'embedded']);
