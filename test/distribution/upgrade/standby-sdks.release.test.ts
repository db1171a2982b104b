// @module-tag posix
import { RELEASES } from './released-build.js';
import { testSdksOnStandby } from './standby-sdks-cases.js';

testSdksOnStandby(RELEASES, ['SIGTERM', 'SIGKILL', 'SIGSTOP']);
