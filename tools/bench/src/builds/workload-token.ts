import type { Grant, IssuedToken } from '@latchkey/contracts';
import type { Cluster } from '../../../../test/support/launcher/cluster.js';

/** An administrator would skip the permission checks. */
const WORKLOAD_GRANTS: readonly Grant[] = [
  { permission: 'read', resource: 'key', name: 'bench/' },
  { permission: 'write', resource: 'key', name: 'bench/' },
  { permission: 'lock', resource: 'lock', name: 'bench' },
];

/** Options for `connect`. */
export type BenchCredentials = { readonly token: string; readonly tls: Cluster['tls'] };

/** Creates an identity in a secure cluster that may write the keys and take the locks of the workloads. */
export async function issueWorkloadToken(cluster: Cluster, identity: string): Promise<BenchCredentials> {
  const leader = await cluster.leader();
  await cluster.call(leader, '/v1/auth/roles', { name: identity, grants: WORKLOAD_GRANTS });
  const { token } = await cluster.call<IssuedToken>(leader, '/v1/auth/tokens', { identity, roles: [identity] });
  return { token, tls: cluster.tls };
}
