// @module-tag posix
import { OLDER_RELEASES, PREVIOUS_RELEASE, RELEASES } from './released-build.js';
import { testMixedPair } from './standby-pair-cases.js';

testMixedPair([PREVIOUS_RELEASE], 'direct', ['SIGSTOP']);
testMixedPair(OLDER_RELEASES, 'direct', ['SIGTERM', 'SIGKILL', 'SIGSTOP']);
// Behind a pooler, the two builds must read each other's heartbeats from sequences.
testMixedPair(RELEASES, 'pooled', ['SIGTERM', 'SIGKILL', 'SIGSTOP']);
