// @module-tag linux
// A killed process loses nothing from the page cache, and the power-loss test replaces the disk. So only these tests
// notice if the store stops asking the system for durability.
import { constants, fstatSync, readFileSync, statSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { scratchDirectory } from '../../../test/support/scratch.js';
import { createEnvironment, environmentOptions } from './file/environment.js';
import { diskAt } from './segments/disk.js';

/** Collects what `inspect` finds for the descriptor of each call. The calls still happen. */
async function observe(
  method: 'write' | 'sync' | 'datasync',
  inspect: (descriptor: number) => number,
): Promise<number[]> {
  const handle = await open(scratchDirectory(), 'r');
  await handle.close();
  const prototype: Record<typeof method, (...args: unknown[]) => unknown> = Object.getPrototypeOf(handle);
  const original = prototype[method];
  const seen: number[] = [];
  const spy = vi.spyOn(prototype, method).mockImplementation(function (this: FileHandle, ...args) {
    seen.push(inspect(this.fd));
    return original.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  return seen;
}

const inodeOf = (descriptor: number): number => fstatSync(descriptor).ino;
const flagsOf = (descriptor: number): number =>
  parseInt(/flags:\s+(\d+)/.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8'))?.[1] ?? '0', 8);

it('writes a segment with O_DSYNC on Linux', async () => {
  const flags = await observe('write', flagsOf);
  const file = await diskAt(scratchDirectory(), 'linux').create('segment');
  await file.write(Buffer.of(1), 0);
  await file.close();
  expect(flags.map((each) => each & constants.O_DSYNC)).toEqual([constants.O_DSYNC]);
});

it.each(['darwin', 'win32'] as const)('syncs a segment explicitly on %s', async (platform) => {
  const synced = await observe('datasync', inodeOf);
  const disk = diskAt(scratchDirectory(), platform);
  const file = await disk.create('segment');
  await file.sync();
  await file.close();
  expect([disk.isWriteSynchronous, synced]).toEqual([false, [statSync(disk.pathOf('segment')).ino]]);
});

it('syncs the directory of the segments', async () => {
  const synced = await observe('sync', inodeOf);
  const directory = scratchDirectory();
  await diskAt(directory).syncDirectory();
  expect(synced).toEqual([statSync(directory).ino]);
});

it('syncs a new LMDB file, and each directory that has gained a name', async () => {
  const synced = await observe('sync', inodeOf);
  const parent = scratchDirectory();
  const path = join(parent, 'data', 'log.mdb');
  await createEnvironment(path);
  expect(synced).toEqual([path, dirname(path), parent].map((each) => statSync(each).ino));
});

it('opens LMDB so that a commit resolves only after its sync', () => {
  const options = environmentOptions('log.mdb');
  expect(options.overlappingSync).toBe(false);
  expect([options.noSync, options.noMetaSync]).not.toContain(true);
});
