// @module-tag posix
import { testTakeovers } from './takeovers-cases.js';

const DEFAULT_TTL_MS = 10_000;

testTakeovers([
  { ttlMs: DEFAULT_TTL_MS },
  { ttlMs: DEFAULT_TTL_MS, pooling: { mode: 'session' }, poolSize: 20 },
  { ttlMs: DEFAULT_TTL_MS, pooling: { mode: 'transaction' } },
  {
    ttlMs: DEFAULT_TTL_MS,
    pooling: { mode: 'transaction', program: 'pgbouncer-new', settings: ['max_prepared_statements = 200'] },
  },
]);
