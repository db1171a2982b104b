import type { ClientRequest } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import { ADMIN, ServiceCluster } from '../../support/service-cluster.js';

const LEASE = '0000000000000001';
/** Well below the election timeout. */
const STEP_MS = 30;

const REQUESTS = {
  read: { op: 'range', range: { key: 'key' } },
  renewal: { op: 'leaseKeepAlive', id: LEASE },
  'confirmation of an idle client': { op: 'leaseInfo', id: '7fffffffffffffff' },
} as const satisfies Record<string, ClientRequest>;

// However a node gathers its callers, a response proves nothing to one that arrived after the request was sent.
describe.each([
  ['the leader', 'n1'],
  ['a follower', 'n2'],
])('at %s that is cut off, FAILURE-MODES 22', (_, node) => {
  describe.each(['read', 'renewal'] as const)('the delayed confirmation of a %s', (earlier) => {
    it.each(Object.entries(REQUESTS))('does not serve a later %s', async (_name, request) => {
      const cluster = await new ServiceCluster(undefined, 'manual').start();
      expect(await cluster.codes(node, ADMIN, { op: 'leaseGrant', id: LEASE, ttlMs: 60_000 })).toEqual(['ok']);
      // The followers' own checks of the leader must not be in flight.
      await cluster.clock.advance(STEP_MS);
      const held: (() => void)[] = [];
      cluster.network.loses = (_from, to, _message, deliver) => to === node && held.push(deliver) > 0;
      const first = cluster.send(node, ADMIN, REQUESTS[earlier]).error;
      await cluster.clock.advance(STEP_MS);
      cluster.network.loses = (_from, to) => to === node;
      const second = cluster.send(node, ADMIN, request).error;
      await cluster.clock.advance(STEP_MS);
      for (const deliver of held) deliver();
      expect(await cluster.settle(Promise.all([first, second]))).toMatchObject([null, { code: 'UNAVAILABLE' }]);
    });
  });
});
