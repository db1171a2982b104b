import { PREVIOUS_RELEASE } from './released-build.js';
import { testLostLease } from './lost-lease-cases.js';

testLostLease([PREVIOUS_RELEASE]);
