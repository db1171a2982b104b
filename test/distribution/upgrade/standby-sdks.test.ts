// @module-tag posix
import { PREVIOUS_RELEASE } from './released-build.js';
import { testSdksOnStandby } from './standby-sdks-cases.js';

testSdksOnStandby([PREVIOUS_RELEASE], ['SIGTERM']);
