import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import type { Connector } from '../ports/connector.js';
import { ClusterIdentity } from './cluster-identity.js';
import { NodeConnection } from './node-connection.js';

it('opens before the node has named its cluster only if that endpoint has served the cluster', () => {
  const identity = new ClusterIdentity();
  identity.admit('known', 'a1');
  const opens = (endpoint: string): boolean => {
    const open = vi.fn<Connector['open']>();
    const listener = { opened: vi.fn(), announced: vi.fn(), responses: vi.fn(), watch: vi.fn(), closed: vi.fn() };
    const connection = new NodeConnection(
      { endpoint, connector: { open }, clock: new VirtualClock(), identity },
      listener,
    );
    connection.start();
    open.mock.lastCall?.[1].opened();
    return connection.isOpen;
  };
  expect(['known', 'unknown'].map(opens)).toEqual([true, false]);
});
