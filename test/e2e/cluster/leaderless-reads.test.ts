import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { awkwardDirectory } from '../../support/scratch.js';

const TOKEN = 't'.repeat(32);

it('the CLI reads without a leader, with authentication on and the first endpoint dead', async () => {
  const settings = { LATCHKEY_BOOTSTRAP_TOKEN: TOKEN, LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() };
  await using cluster = await ServerCluster.prepare({ size: 2, storage: 'memory', settings });
  for (const id of cluster.ids) cluster.startNode(id);
  const call = async (method: string, path: string, body?: object) =>
    (await callNode(cluster.url('n2'), method, path, body, { authorization: `Bearer ${TOKEN}` })).body;
  const write = (method: string, path: string, body: object) =>
    expect.poll(() => call(method, path, body)).not.toHaveProperty('code');
  await write('PUT', '/v1/kv/k', { value: 'kept' });
  await write('PUT', '/v1/config/base/host', { value: 'db' });
  await write('PUT', '/v1/config/app/password', { value: 'hunter2', secret: true });
  const { id: lease } = await call('POST', '/v1/leases', { ttlMs: 600_000 });
  await write('POST', '/v1/locks/job/acquire', { lease });
  await cluster.kill('n1');
  await expect.poll(() => call('GET', '/v1/status')).toMatchObject({ leaderId: null });

  const tokenFile = join(awkwardDirectory(), 'token');
  writeFileSync(tokenFile, TOKEN);
  const reads = {
    'kv get k': /^kept/,
    'kv range k': /kept/,
    'config get base/host': /^db/,
    'config list app': /password.*\*{8}/,
    'config list app --layers base': /host +base[^]*password +app/,
    locks: /job +held/,
    'locks job': /job +held/,
  };
  await Promise.all(
    Object.entries(reads).map(async ([command, printed]) => {
      const args = [...command.split(' '), '--serializable', '--token-file', tokenFile, '--timeout=30s'];
      expect(await runCli(cluster.endpoints, args), command).toEqual({
        code: 0,
        stdout: expect.stringMatching(printed),
        stderr: '',
      });
    }),
  );
});
