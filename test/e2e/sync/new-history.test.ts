import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { run } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { scratchDirectory } from '../../support/scratch.js';

const folder = scratchDirectory();

it.each([
  ['one change', []],
  ['steps', ['--rollout', '1', '--bake', '10ms', '--allow-steps']],
])('stops a sync in %s when the cluster loses what it wrote', async (_how, flags) => {
  const settings = { LATCHKEY_CLIENT_PORT: String((await freePorts(1))[0]) };
  let node = await startMemoryNode(settings);
  const service = await connect({ endpoints: [node.url] });
  const services = [service, await connect({ endpoints: [node.url] })];
  onTestFinished(() => Promise.all(services.map((each) => each.close())).then(() => node.stop()));
  // The sync waits for the second instance, which never finishes applying the change.
  let applyCount = 0;
  const apply = (value: object) => 'max' in value && ++applyCount === 2 && new Promise(() => undefined);
  for (const each of services)
    (await each.layers(['base', 'orders']).live<object>('', { apply })).on('error', () => undefined);
  writeFileSync(join(folder, 'base.yaml'), 'max: 5');
  writeFileSync(join(folder, 'orders.yaml'), 'min: 1');
  const ended = run(['config', 'sync', folder, ...flags], { LATCHKEY_ENDPOINTS: node.url });
  await expect.poll(() => applyCount).toBe(2);

  await node.stop();
  node = await startMemoryNode(settings);

  const { code, stdout, stderr } = await ended;
  expect([code, stderr]).toEqual([7, expect.stringContaining('what this sync wrote may be lost; run it again')]);
  expect(stdout + stderr).not.toMatch(/synced \d|wrote \d|stored unchecked/);
  expect(await service.config('orders').getAll()).toEqual([]);
});
