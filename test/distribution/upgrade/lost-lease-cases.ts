// Nodes before 0.6 refuse `leaseAbandon`, so the SDK revokes the lease there.
import { connect } from '@latchkey/sdk';
import { expect, it, vi } from 'vitest';
import { CORES } from '../../../apps/sdk/src/client-internals.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { RELEASE_0_1, type Release } from './released-build.js';

const token = 'the-bootstrap-token-of-this-cluster';
export function testLostLease(releases: readonly Release[]): void {
  const cases = releases.flatMap((release) =>
    (release === RELEASE_0_1 ? [false] : [false, true]).map(
      (isSecured) => [release.version, isSecured, release] as const,
    ),
  );

  it.each(cases)(
    'a node of %s frees the lock of a lost session (authentication: %s)',
    async (_version, isSecured, release) => {
      await using cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
      cluster.startNode('n1', {
        entry: release.server,
        settings: isSecured ? { LATCHKEY_BOOTSTRAP_TOKEN: token } : {},
      });
      const options = { endpoints: cluster.endpoints, sessionTtlMs: 600_000, ...(isSecured && { token }) };
      await using client = await vi.waitFor(() => connect(options), 60_000);
      const lost = await client.lock('job').acquire();
      const session = CORES.get(client)?.session ?? expect.unreachable();
      // As after an outage: the client's time is up, while the node counts a full TTL.
      vi.spyOn(session, 'earliestExpiryMs', 'get').mockReturnValue(-Infinity);
      vi.spyOn(session, 'remainingMs', 'get').mockReturnValue(0);
      session.lose('it was not renewed in time');
      await using other = await connect(options);
      expect((await other.lock('job').acquire({ waitMs: 60_000 })).fencingToken).toBeGreaterThan(lost.fencingToken);
    },
  );
}
