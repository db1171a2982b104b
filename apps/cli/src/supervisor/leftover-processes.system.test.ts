// @module-tag posix
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { dataDirectory, type DataDirectory } from './data-directory.js';
import { stopLeftovers } from './leftover-processes.js';

let data: DataDirectory;
beforeEach(() => {
  data = dataDirectory(scratchDirectory());
});

describe('what an earlier run left behind', () => {
  it("does not count somebody else's Postgres in a folder beside those of the nodes", async () => {
    const directory = join(data.root, 'shop', 'postgres');
    mkdirSync(directory, { recursive: true });
    // As good as a server: that is known by where it works.
    const stranger = spawn('sleep', ['600'], { cwd: directory, stdio: 'ignore' });
    const pidFile = join(directory, 'postmaster.pid');
    writeFileSync(pidFile, `${String(stranger.pid)}\n`);
    try {
      expect(await stopLeftovers(data)).toBe(0);
      expect(existsSync(pidFile)).toBe(true);
      expect(stranger.exitCode ?? stranger.signalCode).toBeNull();
    } finally {
      stranger.kill('SIGKILL');
    }
  });
});
