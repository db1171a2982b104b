// @module-tag posix
import { testTakeovers } from './takeovers-cases.js';

// On a busy machine, the database's restart can outlast the default TTL.
testTakeovers([{ ttlMs: 60_000 }]);
