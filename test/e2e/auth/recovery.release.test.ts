import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { TokenInfo } from '@latchkey/contracts';
import { connect } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { run } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { bearer, SecuredCluster } from '../../support/secured-cluster.js';

const PASSWORD = 'the plain text of the password';
const folder = scratchDirectory();

async function cli({ nodes }: SecuredCluster, token: string, ...args: string[]): Promise<string> {
  const ended = await run(args, { LATCHKEY_ENDPOINTS: nodes.endpoints.join(','), LATCHKEY_TOKEN: token });
  expect(ended, args.join(' ')).toMatchObject({ code: 0 });
  return ended.stdout.trim();
}

/** The HTTP status from each node, of a read that reflects every acknowledged change. */
const statusesFor = ({ nodes }: SecuredCluster, token: string | null): Promise<number[]> =>
  Promise.all(
    nodes.endpoints.map(
      async (url) => (await callNode(url, 'GET', '/v1/leases', undefined, token === null ? {} : bearer(token))).status,
    ),
  );

it('turns authentication on with a bootstrap token before any request asks for it', async () => {
  const token = randomBytes(32).toString('hex');
  await using nodes = await ServerCluster.prepare({ size: 1, settings: { LATCHKEY_BOOTSTRAP_TOKEN: token } });
  nodes.startNode('n1');
  await expect.poll(() => nodes.output('n1')).toContain('authentication enabled');
  expect(await new SecuredCluster(nodes, token).audit()).toMatchObject([{ action: 'auth.bootstrap' }]);
});

it('recovers from a lost admin token as documented, while a client keeps its lock', async () => {
  await using cluster = await SecuredCluster.start({ storage: 'embedded' });
  const { nodes } = cluster;
  const { token } = await cluster.issue('app', [{ permission: 'lock', resource: 'lock', name: 'job' }]);
  await using app = await connect({ endpoints: nodes.endpoints, token, sessionTtlMs: 60_000 });
  const lock = await app.lock('job').acquire();
  const recoveryToken = randomBytes(32).toString('hex');
  const file = join(folder, 'recovery-token');
  writeFileSync(file, `${recoveryToken}\n`);
  const restart = async (message: string): Promise<void> => {
    await nodes.stop('n1');
    nodes.startNode('n1', { settings: { LATCHKEY_RECOVERY_TOKEN_FILE: file } });
    await expect.poll(() => nodes.output('n1')).toContain(message);
  };

  await restart('recovery token installed');
  const adminToken = await cli(cluster, recoveryToken, 'token', 'create', 'ops', '--role', 'admin');
  const { tokens }: { tokens: TokenInfo[] } = JSON.parse(await cli(cluster, adminToken, 'token', 'list', '--json'));
  for (const { id, identity } of tokens)
    if (identity === 'admin' || identity === 'recovery') await cli(cluster, adminToken, 'token', 'revoke', id);
  await restart('installed before and is ignored');

  expect(await statusesFor(cluster, adminToken)).toEqual([200, 200, 200]);
  for (const revoked of [cluster.adminToken, recoveryToken])
    expect(await statusesFor(cluster, revoked)).toEqual([401, 401, 401]);
  expect(await cli(cluster, adminToken, 'audit', '--action', 'auth.recover')).toMatch(/identity recovery.*node n1$/);
  expect(nodes.output('n1')).not.toContain(recoveryToken);
  lock.assertHeld();
  await lock.release();
});

it('restores tokens, roles, the audit log and secrets from a backup that has no plain text', async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() };
  await using old = await SecuredCluster.start({ size: 1, settings });
  const app = await old.issue('app', [{ permission: 'reveal', resource: 'config', name: 'db' }]);
  const revoked = await old.issue('former');
  await old.revoke(revoked);
  await old.admin('PUT', '/v1/auth/certificates', { subject: 'CN=worker', roles: ['app'] });
  await old.admin('PUT', '/v1/config/db/password', { value: PASSWORD, secret: true });
  const file = join(folder, 'backup');
  await cli(old, old.adminToken, 'backup', file);

  await using nodes = await ServerCluster.prepare({
    storage: 'embedded',
    settings: { ...settings, LATCHKEY_CLUSTER_ID: 'restored' },
  });
  const restored = new SecuredCluster(nodes, old.adminToken);
  const restore = ['restore', file, '--storage', 'embedded', '--cluster-id', 'restored', '--peers', nodes.peers];
  for (const id of nodes.ids) {
    await cli(restored, old.adminToken, ...restore, '--node-id', id, '--data-dir', nodes.dataDirectory(id));
    nodes.startNode(id);
  }
  await restored.ready();

  for (const path of ['/v1/auth/tokens', '/v1/auth/roles', '/v1/auth/certificates', '/v1/audit'])
    expect(await restored.admin('GET', path)).toEqual(await old.admin('GET', path));
  for (const token of [null, revoked.token]) expect(await statusesFor(restored, token)).toEqual([401, 401, 401]);
  await using client = await connect({ endpoints: nodes.endpoints, token: app.token });
  expect(await client.config('db').get('password', { reveal: true })).toMatchObject({ value: PASSWORD });
  await expect(client.config('db').set('port', 1)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  await restored.revoke(app);
  const [latest, backup] = await restored.audit();
  expect([latest, backup]).toMatchObject([{ action: 'token.revoke', id: (backup?.id ?? 0) + 1 }, { action: 'backup' }]);
  const content = readFileSync(file);
  expect(content.includes('CN=worker')).toBe(true);
  for (const text of [PASSWORD, old.adminToken, app.token]) expect(content.includes(text)).toBe(false);
});
