import type { ClusterNode } from '../cluster/cluster-node.js';
import type { EarlyRenewals } from '../leases/early-renewals/early-renewals.js';
import { AccessChanges } from '../auth/access-changes.js';
import { AccessControl } from '../auth/access-control.js';
import { ConfiguredTokens, type ConfiguredTokensParts } from '../auth/configured-tokens.js';

type Parts = Omit<ConfiguredTokensParts, 'reader'> & { readonly node: ClusterNode; readonly early: EarlyRenewals };

/** `start` and `stop` include the node's own. */
type AttachedAccess = {
  readonly access: AccessControl;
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
  return {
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
      readBarrier: () => node.serving.readBarrier(),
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
