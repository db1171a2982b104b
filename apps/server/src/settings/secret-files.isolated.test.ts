import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readEncryptionKeys } from './encryption-keys.js';
import { SecretFiles } from './secret-files.js';

// Real files, read synchronously so that a check is over after one turn.
vi.mock('node:fs/promises', async () => {
  const { readFileSync } = await import('node:fs');
  return {
    stat: async (path: string) => statSync(path),
    readFile: vi.fn(async (path: string) => readFileSync(path)),
  };
});

it('reads an unchanged key file once in ten seconds, and a changed one at the next check', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const folder = mkdtempSync(join(tmpdir(), 'latchkey-secret-files-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [path, text] = [join(folder, 'keys'), `a:${Buffer.alloc(32).toString('base64')}`];
  writeFileSync(path, text);
  const files = new SecretFiles({ LATCHKEY_ENCRYPTION_KEYS_FILE: path }, readEncryptionKeys(text).encryptionKeys);
  const check = async (): Promise<string> => {
    vi.advanceTimersByTime(1_000);
    files.problems();
    await nextTurn();
    return files.problems().join();
  };
  for (let second = 0; second < 21; second += 1) expect(await check()).toBe('');
  expect(readFile).toHaveBeenCalledTimes(3);
  writeFileSync(path, `other-${text}`);
  for (let second = 0; second < 2; second += 1) expect(await check()).toContain('no longer holds the encryption key');
  writeFileSync(path, text);
  expect(await check()).toBe('');
  rmSync(path);
  expect(await check()).toContain('ENOENT');
});
