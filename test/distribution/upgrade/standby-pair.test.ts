// @module-tag posix
import { PREVIOUS_RELEASE } from './released-build.js';
import { testMixedPair } from './standby-pair-cases.js';

testMixedPair([PREVIOUS_RELEASE], 'direct', ['SIGTERM', 'SIGKILL']);
