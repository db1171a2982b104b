// @module-tag posix
import { testMixedPair } from './standby-pair-cases.js';

testMixedPair('direct', ['SIGTERM', 'SIGKILL']);
