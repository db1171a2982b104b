import { PREVIOUS_RELEASE } from './released-build.js';
import { testReleasedSdk } from './released-sdk-cases.js';

testReleasedSdk([PREVIOUS_RELEASE]);
