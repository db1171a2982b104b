// @module-tag posix
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '@latchkey/sdk';
import { PAUSE_MS } from '../../../apps/sdk/src/watch/cluster-contact.js';
import { Program } from '../../support/launcher/program.js';
import { ServerCluster } from '../../support/server-cluster.js';

const SDK = new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url);
// It stops itself, so that its next statement runs before any timer or message.
const SERVICE = `
  import { writeSync } from 'node:fs';
  import { connect } from '${SDK.href}';
  const latchkey = await connect({ endpoints: [process.argv[1]] });
  const lives = [await latchkey.config('shop').live(''), await latchkey.layers(['base', 'shop']).live('')];
  const show = () => writeSync(1, JSON.stringify(lives.map(({ value, staleMs }) => [value.isOpen, staleMs])) + '\\n');
  show();
  process.kill(process.pid, 'SIGSTOP');
  show();
  while (lives.some(({ staleMs }) => staleMs > 0)) await new Promise(setImmediate);
  show();
  await latchkey.close();`;

it('the first read after SIGSTOP counts the whole pause, and 0 comes back only with the new value', async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  await using operator = await connect({ endpoints: cluster.endpoints });
  await operator.config('shop').set('isOpen', true);
  const service = Program.node(['--input-type=module', '-e', SERVICE, cluster.url('n1')]);
  onTestFinished(async () => void (await service.stop('SIGKILL')));
  const shown = async (): Promise<[boolean, number][]> => JSON.parse(await service.nextLine());
  await shown();
  await expect.poll(() => String(execFileSync('ps', ['-o', 'state=', '-p', `${service.child.pid}`]))).toContain('T');
  await operator.config('shop').set('isOpen', false);
  const writtenAtMs = performance.now();
  await sleep(PAUSE_MS + 100);
  const ageMs = performance.now() - writtenAtMs;
  service.child.kill('SIGCONT');
  expect((await shown()).map(([isOpen, staleMs]) => isOpen && staleMs >= ageMs)).toEqual([true, true]);
  expect((await shown()).flat()).toEqual([false, 0, false, 0]);
  expect(await service.ended).toMatchObject({ code: 0 });
});
