import type { ClusterNode } from '../cluster/cluster-node.js';
import type { EarlyRenewals } from '../leases/early-renewals/early-renewals.js';
import { AccessChanges } from '../auth/access-changes.js';
import { AccessControl } from '../auth/access-control.js';
import { ConfiguredTokens, type ConfiguredTokensParts } from '../auth/configured-tokens.js';
import { Logins } from '../auth/logins.js';
import type { RandomSource } from '../ports/random.js';

type Parts = Omit<ConfiguredTokensParts, 'reader'> & {
  readonly node: ClusterNode;
  readonly early: EarlyRenewals;
  readonly random: RandomSource;
};

/** `start` and `stop` include the node's own. */
type AttachedAccess = {
  readonly access: AccessControl;
  readonly logins: Logins;
  readonly start: () => Promise<void>;
  readonly stop: () => Promise<void>;
};

/**
 * Sets up access control. Call it before other apply listeners are added, so that a watch ends before it sees anything
 * written after a revocation.
 */
export function attachAccess(parts: Parts): AttachedAccess {
  const { node, clock, proposer, early } = parts;
  const { reader } = node.state;
  const tokens = new ConfiguredTokens({ ...parts, reader });
  const changes = new AccessChanges(reader, clock);
  node.state.onApply(() => changes.check());
  node.state.onReplaced(() => changes.check());
  const readBarrier = (): Promise<unknown> => node.serving.readBarrier();
  return {
    logins: new Logins({ ...parts, reader, readBarrier, version: node.clusterVersion }),
    access: new AccessControl({
      reader: {
        get auth() {
          return (early.reader ?? reader).auth;
        },
        lease: (leaseId) => reader.lease(leaseId),
      },
      node,
      proposer,
      tokens,
      changes,
      clock,
      readBarrier,
    }),
    start: async () => {
      await node.start();
      tokens.start();
    },
    stop: () => {
      tokens.stop();
      return node.stop().finally(() => changes.stop());
    },
  };
}
