import { expect, it } from 'vitest';
import { checkLeader } from './cluster-checks.js';
import type { NodeEvidence } from './read-directly.js';
import { checkDelays, checkDisk } from './storage-checks.js';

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

it.each([true, false])('blames a proxy only if /metrics was not reached: %s', (reachesMetrics) => {
  const nodes = [{ status: known as NodeEvidence['status'], notReady: null, disk: null, reachesMetrics }];
  expect(checkDisk({ nodes })[0]?.action).toMatch(reachesMetrics ? /^The delay/ : /proxy/);
});

it('names the delay before it mentions a restore', () => {
  const members = [{ id: 'n1', role: 'voter', peerUrl: '', connected: true }] as const;
  const status = { ...(known as NodeEvidence['status']), leaderId: null, members };
  const nodes = [{ status, notReady: null, disk: null }];
  expect(checkLeader({ nodes, newest: status, visits: [], failures: [], nowMs: 0 })[0]?.action).toMatch(
    /^First.*the login.*restore/,
  );
});
