// @module-tag posix
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { cacheFolder, MAX_FOLDERS } from './cache-folder.js';

const ENTRY = new URL(import.meta.url);
const STRANGER = 54_321;
const scratch = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'latchkey-cache-')));
const newHome = () => fs.mkdtempSync(join(scratch, 'home-'));
const contents = (folder: string) => fs.readdirSync(folder, { recursive: true });
afterAll(() => fs.rmSync(scratch, { recursive: true }));

describe('the folder for compiled code', () => {
  it('is used exactly if nobody else could read or replace it', { tags: ['root'] }, async () => {
    const level = fc.record({
      mode: fc.constantFrom(0o700, 0o700, 0o755, 0o1777, 0o775, 0o757),
      owner: fc.constantFrom(0, 0, 0, STRANGER),
    });
    const property = fc.property(fc.array(level, { minLength: 2, maxLength: 4 }), fc.boolean(), (levels, isLinked) => {
      const top = newHome();
      const names = ['users', 'home', '.cache', 'latchkey-compiled'];
      for (const [depth, { mode, owner }] of levels.entries()) {
        const path = join(top, ...names.slice(0, depth + 1));
        fs.mkdirSync(path);
        fs.chownSync(path, owner, 0);
        fs.chmodSync(path, mode);
      }
      fs.symlinkSync(join(top, 'users/home'), join(top, 'link'));
      const isSafe = levels.every(
        ({ mode, owner }, depth) => owner === 0 && (depth === 3 ? [0o700] : [0o700, 0o755, 0o1777]).includes(mode),
      );
      const before = contents(top);
      const folder = cacheFolder(join(top, isLinked ? 'link' : 'users/home', '.cache'), ENTRY);
      expect(folder && dirname(folder)).toBe(isSafe ? join(top, ...names) : null);
      if (isSafe) expect(fs.statSync(join(top, ...names)).mode & 0o777).toBe(0o700);
      else expect(contents(top)).toEqual(before);
    });
    await fc.assert(property, { numRuns: 300 });
  });

  it('is not used on a disk that is nearly full', () => {
    const home = newHome();
    const { blocks, bsize } = fs.statfsSync(home);
    expect(cacheFolder(home, ENTRY, blocks * bsize)).toBeNull();
  });

  it('makes a missing ~/.cache private, because other programs will use it', () => {
    const cacheHome = join(newHome(), '.cache');
    cacheFolder(cacheHome, ENTRY);
    expect(fs.statSync(cacheHome).mode & 0o777).toBe(0o700);
  });

  it('is not a link to another folder, whose contents it would remove', () => {
    const home = newHome();
    fs.symlinkSync(newHome(), join(home, 'latchkey-compiled'));
    expect(cacheFolder(home, ENTRY)).toBeNull();
  });

  it('is not made in the working directory, or with a home of its own', () => {
    expect(cacheFolder('.cache', ENTRY)).toBeNull();
    const top = newHome();
    expect(() => cacheFolder(join(top, 'nonexistent/.cache'), ENTRY)).toThrow('ENOENT');
    expect(contents(top)).toEqual([]);
  });

  it('stays the same for one install, and keeps only the latest installs', () => {
    const home = newHome();
    const folders = Array.from({ length: MAX_FOLDERS + 3 }, (_, index) => {
      const entry = pathToFileURL(join(home, `main-${index}.js`));
      fs.writeFileSync(entry, '');
      const folder = cacheFolder(home, entry) ?? '';
      fs.utimesSync(folder, index, index);
      expect(cacheFolder(home, entry)).toBe(folder);
      return folder;
    });
    expect(folders.filter((folder) => fs.existsSync(folder))).toEqual(folders.slice(3));
  });
});
