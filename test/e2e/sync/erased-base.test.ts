// Without an encryption key, nothing recognises a base that a purge has erased.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';

it('keeps a hand edit whose base is erased, and reports it until it is ended', async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const folder = scratchDirectory();
  const config = (...words: string[]) => runCli(cluster.endpoints, ['config', ...words]);
  writeFileSync(join(folder, 'app.yaml'), 'max: 1');
  await config('sync', folder);
  await config('set', 'app/max', '2');
  await config('purge', 'app/max');
  writeFileSync(join(folder, 'app.yaml'), 'max: 3');
  for (let count = 0; count < 2; count += 1) {
    const { code, stdout, stderr } = await config('sync', folder);
    expect([code, stdout + stderr]).toEqual([0, expect.stringContaining('the hand edit stays')]);
  }
  expect((await config('get', 'app/max')).stdout).toBe('2\n');
  expect((await config('plan', folder, '--exit-code')).code).not.toBe(0);
  await config('sync', folder, '--overwrite');
  expect((await config('get', 'app/max')).stdout).toBe('3\n');
});
