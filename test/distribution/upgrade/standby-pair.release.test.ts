// @module-tag posix
import { testMixedPair } from './standby-pair-cases.js';

testMixedPair('direct', ['SIGSTOP']);
// Behind a pooler, the two builds must read each other's heartbeats from sequences.
testMixedPair('pooled', ['SIGTERM', 'SIGKILL', 'SIGSTOP']);
