import { OLDER_RELEASES } from './released-build.js';
import { testReleasedSdk } from './released-sdk-cases.js';

testReleasedSdk(OLDER_RELEASES);
