import { describe, expect, it } from 'vitest';
import { createLoggers } from '../../../apps/server/src/logging/part-logger.js';
import { startNode } from '../../../apps/server/src/application/node-process.js';
import { readSettings } from '../../../apps/server/src/settings/read-settings.js';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';

const TOKEN = 'a'.repeat(32);

/** Has the settings of a node on all addresses, but listens on loopback. */
async function start(variables: Readonly<Record<string, string>>) {
  const base = { LATCHKEY_STORAGE: 'memory', LATCHKEY_CLIENT_PORT: '0', LATCHKEY_LOG_LEVEL: 'silent' };
  const settings = {
    ...readSettings({ ...base, LATCHKEY_CLIENT_HOST: '0.0.0.0', ...variables }),
    clientHost: '127.0.0.1',
  };
  const failures: string[] = [];
  const node = await startNode(settings, createLoggers({ nodeId: 'n1', levels: settings.logLevels }), {
    onFailed: (error) => failures.push(String(error)),
    onRemoved: () => undefined,
  });
  const statusOf = async (path: string, token = ''): Promise<number> =>
    (await fetch(node.url + path, { headers: token ? { authorization: `Bearer ${token}` } : {} })).status;
  await expect.poll(() => node.clusterNode.hasCaughtUp).toBe(true);
  return { url: node.url, failures, statusOf, [Symbol.asyncDispose]: () => node.stop() };
}

describe('a node beyond loopback', () => {
  it.each([{}, { LATCHKEY_BOOTSTRAP_TOKEN: '' }])('serves nobody and fails, with %j', async (variables) => {
    await using node = await start(variables);
    expect(node.failures).toEqual([expect.stringMatching(/LATCHKEY_BOOTSTRAP_TOKEN.*LATCHKEY_AUTH=off/)]);
    for (const path of ['/v1/kv/key', '/v1/backup', '/v1/status']) expect(await node.statusOf(path)).toBe(503);
  });

  it('keeps a bootstrap token despite LATCHKEY_AUTH=off', async () => {
    await using node = await start({ LATCHKEY_BOOTSTRAP_TOKEN: TOKEN, LATCHKEY_AUTH: 'off' });
    expect([await node.statusOf('/v1/kv/key', TOKEN), await node.statusOf('/v1/kv/key')]).toEqual([404, 401]);
  });

  it('is open with LATCHKEY_AUTH=off, and needs no setting after "auth enable"', async () => {
    const store = { LATCHKEY_STORAGE: 'embedded', LATCHKEY_DATA_DIR: scratchDirectory() };
    let token;
    {
      await using open = await start({ ...store, LATCHKEY_AUTH: 'off' });
      token = (await runCli([open.url], ['auth', 'enable'])).stdout.trim();
    }
    await using node = await start(store);
    expect([await node.statusOf('/v1/kv/key', token), node.failures]).toEqual([404, []]);
  });
});
