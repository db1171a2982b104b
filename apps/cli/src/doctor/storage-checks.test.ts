import { expect, it } from 'vitest';
import type { NodeEvidence } from './read-directly.js';
import { checkDelays } from './storage-checks.js';

const message = 'a database connection waited 2.4 s for the login';
const known: Partial<NodeEvidence['status']> = { nodeId: 'n1', warnings: [{ code: 'DATABASE_SLOW', message }] };

it.each([
  ['unknown', { writes: 100, slowWrites: 0, meanMs: 2 }],
  ['unknown', null],
  ['warning', { writes: 100, slowWrites: 10, meanMs: 300 }],
])('keeps the exit code of 0.7 after a delay: it is %s with the writes %j', (severity, disk) => {
  const nodes = [{ status: known as NodeEvidence['status'], notReady: null, disk }];
  expect(checkDelays({ nodes })).toMatchObject([{ severity, message: `n1: ${message}` }]);
});
