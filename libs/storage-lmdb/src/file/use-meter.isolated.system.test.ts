import { existsSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { createEnvironment } from './environment.js';
import { RecordFile } from './record-file.js';
import { record } from './records.js';
import { RELEASE_AFTER_BYTES, RELEASE_DELAY_MS } from './use-meter.js';

const LARGE = record(Buffer.from('large'), Buffer.alloc(RELEASE_AFTER_BYTES, 7));
const small = (text: string) => record(Buffer.from('small'), Buffer.from(text));

let path: string;
let file: RecordFile;
const isMapped = () => readFileSync('/proc/self/maps', 'utf8').includes(`${path}\n`);
const write = (change: typeof LARGE) => file.exclusive(() => file.commit([change]));
const pause = () => vi.advanceTimersByTimeAsync(2 * RELEASE_DELAY_MS);

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  path = join(scratchDirectory(), 'state.mdb');
  await createEnvironment(path);
  file = new RecordFile(path);
  onTestFinished(() => file.close().finally(() => vi.useRealTimers()));
  file.releaseAfterUse();
  await file.claim();
});

describe('a file that is released after use', { tags: ['linux'] }, () => {
  it('stays open until it has been used heavily, and while a snapshot is read', async () => {
    await write(small('a'));
    await pause();
    expect(isMapped()).toBe(true);
    await write(LARGE);
    const snapshot = file.takeSnapshot();
    await pause();
    expect(isMapped()).toBe(true);
    file.releaseSnapshot(snapshot);
    await pause();
    expect(isMapped()).toBe(false);
  });

  it('is read and written again any number of times, and what was read stays valid', async () => {
    await write(LARGE);
    const held = file.get(LARGE.key);
    const descriptorCounts = new Set<number>();
    for (let round = 0; round < 20; round += 1) {
      await write(small(String(round)));
      await pause();
      expect(isMapped()).toBe(false);
      descriptorCounts.add(readdirSync('/proc/self/fd').length);
      expect(file.get(Buffer.from('small'))?.value.toString()).toBe(String(round));
    }
    expect(descriptorCounts.size).toBeLessThan(5);
    expect(held?.value.equals(LARGE.value)).toBe(true);
  });

  it('finds that another process has claimed it meanwhile', async () => {
    await write(LARGE);
    await pause();
    const successor = new RecordFile(path);
    await successor.claim();
    await successor.close();
    await expect(write(small('a'))).rejects.toMatchObject({ code: 'fenced' });
  });

  it('reports a header that was damaged meanwhile', async () => {
    await write(LARGE);
    await pause();
    writeFileSync(path, Buffer.alloc(64), { flag: 'r+' });
    expect(() => file.get(LARGE.key)).toThrow('no valid LMDB header');
  });

  it('reports a file that was cut or deleted meanwhile, and creates none', async () => {
    await write(LARGE);
    await pause();
    truncateSync(path, RELEASE_AFTER_BYTES / 2);
    expect(() => file.get(LARGE.key)).toThrow(expect.objectContaining({ code: 'corrupt' }));
    rmSync(path);
    await expect(write(small('a'))).rejects.toMatchObject({ code: 'corrupt', isRollback: true });
    expect(existsSync(path)).toBe(false);
  });
});
