import { expect, it } from 'vitest';
import { connect, SECRET_MASK } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

const [OLD, NEW] = [newEncryptionKey('old'), newEncryptionKey('new')];
/** More than one batch of re-encryption, and of revealing. */
const SECRETS = 1_100;

it('rotates the key node by node while an application follows its secrets', async () => {
  await using cluster = await ServerCluster.start({
    storage: 'embedded',
    settings: { LATCHKEY_ENCRYPTION_KEYS: `${OLD},${NEW}` },
  });
  const restart = async (ids: readonly string[], keys: readonly string[]): Promise<void> => {
    for (const id of ids) {
      await cluster.stop(id);
      cluster.startNode(id, { settings: { LATCHKEY_ENCRYPTION_KEYS: keys.join() } });
      await cluster.settled();
    }
  };
  const secrets = (...args: string[]): ReturnType<typeof runCli> => runCli(cluster.endpoints, ['secrets', ...args]);
  await using latchkey = await connect({
    endpoints: cluster.endpoints,
    sessionTtlMs: 60_000,
    requestTimeoutMs: 60_000,
  });
  const config = latchkey.config('app');
  const writes = Array.from({ length: SECRETS }, (_, value) => ({ key: `k${value}`, value, secret: true }));
  const { revision } = await config.apply(writes);
  const live = await config.live('', { reveal: true });
  const errors: unknown[] = [];
  live.on('error', (error) => errors.push(error));

  await restart(['n1'], [NEW, OLD]);
  expect(await secrets('reencrypt')).toMatchObject({ code: 1, stderr: expect.stringContaining('n1: new, n2: old') });
  await restart(['n2', 'n3'], [NEW, OLD]);
  expect(JSON.parse((await secrets('reencrypt', '--json')).stdout)).toMatchObject({
    reencrypted: SECRETS,
    keys: [
      { id: 'new', current: SECRETS, history: 0 },
      { id: 'old', current: 0, history: SECRETS },
    ],
  });
  await restart(cluster.ids, [NEW]);
  await config.set('k0', 'changed', { secret: true });
  const values = { ...Object.fromEntries(writes.map(({ key, value }) => [key, value])), k0: 'changed' };
  await expect.poll(() => live.value).toEqual(values);
  expect(errors).toEqual([]);

  expect(await config.history('k1', { reveal: true })).toMatchObject([
    { value: SECRET_MASK, revealError: expect.stringContaining('does not have the encryption key "old"') },
    { value: 1, comment: 're-encrypted with key new' },
  ]);
  await expect(config.rollback('k1', { toRevision: revision })).rejects.toMatchObject({
    details: { reason: 'unknownKey' },
  });
  expect((await secrets('status')).stdout).toMatch(/old +0 +1100 +- +missing/);
  await restart(['n1'], []);
  const noKey = { status: 409, body: { code: 'SECRET_UNAVAILABLE', details: { reason: 'noKey' } } };
  expect(await callNode(cluster.url('n1'), 'PUT', '/v1/config/app/k1', { value: 1, secret: true })).toMatchObject(
    noKey,
  );
  expect(await callNode(cluster.url('n1'), 'GET', '/v1/config/app/k1?reveal=true')).toMatchObject(noKey);
});
