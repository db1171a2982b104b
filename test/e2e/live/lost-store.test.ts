import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Latchkey } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { run } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { scratchDirectory } from '../../support/scratch.js';

const JUMPED = 2 ** 40;

it.each([
  ['one namespace', (client: Latchkey) => client.config('app')],
  ['layers', (client: Latchkey) => client.layers(['base', 'app'])],
])('a live object of %s tells an emptied store whose revision has jumped from a restored one', async (_, configOf) => {
  const [original, emptied, restored] = [scratchDirectory(), scratchDirectory(), scratchDirectory()];
  const files = scratchDirectory();
  const [port, unusedPort] = await freePorts(2);
  const start = (directory: string, clientPort = port, clusterId = 'first'): Promise<MemoryNode> =>
    startMemoryNode({
      LATCHKEY_STORAGE: 'embedded',
      LATCHKEY_DATA_DIR: directory,
      LATCHKEY_CLIENT_PORT: String(clientPort),
      LATCHKEY_CLUSTER_ID: clusterId,
    });
  let node = await start(original);
  onTestFinished(() => node.stop());
  const set = (key: string, value: unknown) => callNode(node.url, 'PUT', `/v1/config/app/${key}`, { value });
  const open = async (client: Latchkey, file: string, report = true) => {
    const live = await configOf(client).live('', { lastKnownGoodFile: join(files, file), report });
    live.on('error', () => undefined);
    return live;
  };
  /** The value of a service that starts now, with its file. */
  const valueAtStart = async (): Promise<unknown> => {
    await using client = await connect({ endpoints: [node.url] });
    using live = await open(client, 'stopped.json', false);
    return live.value;
  };
  await set('max', 5);
  const backup = join(files, 'backup');
  expect(await run(['backup', backup, '--endpoints', node.url])).toMatchObject({ code: 0 });
  await using client = await connect({ endpoints: [node.url] });
  using running = await open(client, 'running.json');
  await set('on', false);
  await expect.poll(() => running.value).toEqual({ max: 5, on: false });
  expect(await valueAtStart()).toEqual({ max: 5, on: false });

  // The services reach the emptied store only after a write and a jump, which a reboot causes too.
  await node.stop();
  node = await start(emptied, unusedPort);
  await set('max', 6);
  await node.stop();
  for (const name of readdirSync(emptied)) if (name.startsWith('origin-')) rmSync(join(emptied, name));
  node = await start(emptied);
  expect((await client.status()).node?.revision).toBeGreaterThan(JUMPED);
  await expect.poll(() => running.value).toEqual({ max: 6, on: false });
  expect(await valueAtStart()).toEqual({ max: 6, on: false });
  await expect.poll(() => readFileSync(join(files, 'running.json'), 'utf8')).toContain('"isLost":true');

  await node.stop();
  const target = ['--storage', 'embedded', '--data-dir', restored, '--cluster-id', 'second', '--node-id', 'n1'];
  expect(await run(['restore', backup, ...target, '--peers', `n1=http://127.0.0.1:${unusedPort}`])).toMatchObject({
    code: 0,
  });
  node = await start(restored, port, 'second');
  await expect.poll(() => running.value).toEqual({ max: 5 });
  expect(await valueAtStart()).toEqual({ max: 5 });
});
