import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ALLOCATOR_SETTINGS } from './allocator-settings.js';
import { ServerProcess } from './server-process.js';

it('a node starts with the allocator settings, unless its environment has others', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'latchkey-allocator-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const entry = join(directory, 'main.mjs');
  writeFileSync(entry, 'console.log(JSON.stringify(process.env));');
  let printed = '';
  const keep = (chunk: Uint8Array): void => void (printed += Buffer.from(chunk).toString());
  await ServerProcess.start(entry, { MALLOC_TRIM_THRESHOLD_: '1' }, { stdout: keep, stderr: keep }).exited;
  await expect.poll(() => JSON.parse(printed)).toMatchObject({ ...ALLOCATOR_SETTINGS, MALLOC_TRIM_THRESHOLD_: '1' });
});

it('the image has the same allocator settings', () => {
  const settings = Object.entries(ALLOCATOR_SETTINGS).map(([name, value]) => `${name}=${value}`);
  expect(readFileSync(new URL('../../../../Dockerfile', import.meta.url), 'utf8')).toContain(
    `ENV ${settings.join(' ')}\n`,
  );
});
