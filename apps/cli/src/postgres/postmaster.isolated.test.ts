// @module-tag linux
// @module-tag ps
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { awkwardDirectory, scratchDirectory } from '../../../../test/support/scratch.js';
import { dataDirectory } from '../supervisor/data-directory.js';
import { acquireInstanceLock } from '../supervisor/instance-lock.js';
import { identityOf, stopProcess } from '../processes/process-identity.js';
import { recordOwner, releaseDataDirectory } from './postmaster.js';

const { platform } = process;
const HOUR_SECONDS = 3_600;

/** On any platform but Linux, processes are described by `ps`. */
const pretend = (value: string): unknown => Object.defineProperty(process, 'platform', { value });

let directory: string;
beforeEach(() => {
  directory = awkwardDirectory();
  writeFileSync(join(directory, 'latchkey.owner'), JSON.stringify({ pid: process.pid, startTime: 'long ago' }));
});
afterEach(() => {
  pretend(platform);
  vi.unstubAllEnvs();
});

/** Starts a shell under the name of `program`, and puts its pid into the directory's postmaster.pid. */
async function occupy(program: string, served: string, fileAgeSeconds = 0): Promise<ChildProcess> {
  const path = join(scratchDirectory(), program);
  symlinkSync('/bin/sh', path);
  const child = spawn(path, ['-c', 'echo; read -r _', program, '-D', served], { cwd: served });
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  const startedAt = Math.floor(Date.now() / 1_000) - fileAgeSeconds;
  writeFileSync(join(directory, 'postmaster.pid'), `${child.pid}\n${directory}\n${startedAt}\n`);
  return child;
}

async function expectNoSignal(child: ChildProcess): Promise<void> {
  child.stdin?.end('\n');
  if (child.signalCode === null) await once(child, 'exit');
  expect(child.signalCode).toBeNull();
}

describe.each(['linux', 'darwin'])('a postmaster.pid on %s', (name) => {
  beforeEach(() => void pretend(name));

  it('leads to the server that a killed owner left, which is stopped', async () => {
    const server = await occupy('postgres', directory);
    const exited = once(server, 'exit');
    expect(await releaseDataDirectory(directory)).toBe(server.pid);
    expect(await exited).toEqual([null, 'SIGINT']);
  });

  it.each([
    ['another program that works in the directory', () => occupy('editor', directory)],
    ['a later Postgres of another directory', () => occupy('postgres', scratchDirectory(), HOUR_SECONDS)],
  ])('is removed if its pid now belongs to %s', async (_what, start) => {
    const stranger = await start();
    expect(await releaseDataDirectory(directory)).toBeNull();
    expect(existsSync(join(directory, 'postmaster.pid'))).toBe(false);
    await expectNoSignal(stranger);
  });

  it('is removed from a copy of a directory that is in use', async () => {
    const original = scratchDirectory();
    const server = await occupy('postgres', original);
    for (const each of [original, directory])
      writeFileSync(join(each, 'postmaster.pid'), `${server.pid}\n${original}\n${Math.floor(Date.now() / 1_000)}\n`);
    expect(await releaseDataDirectory(directory)).toBeNull();
    await expectNoSignal(server);
  });

  it('protects the server of a live owner that has another time zone', async () => {
    const server = await occupy('postgres', directory);
    vi.stubEnv('TZ', 'JST-9');
    recordOwner(directory);
    vi.stubEnv('TZ', 'EST5');
    await expect(releaseDataDirectory(directory)).rejects.toThrow(`started by process ${process.pid}`);
    await expectNoSignal(server);
  });
});

it('does not signal a Postgres that may or may not serve the directory', async () => {
  pretend('darwin');
  const server = await occupy('postgres', scratchDirectory());
  await expect(releaseDataDirectory(directory)).rejects.toThrow(/cannot tell whether process \d+.*postmaster\.pid/);
  await expectNoSignal(server);
});

it.each(['darwin', 'win32'])('signals nothing and takes no lock on %s if it cannot inspect processes', async (name) => {
  const server = await occupy('postgres', directory);
  pretend(name);
  vi.stubEnv('PATH', scratchDirectory());
  await expect(releaseDataDirectory(directory)).rejects.toThrow('cannot tell');
  const identity = identityOf(Number(server.pid));
  expect(identity && (await stopProcess(identity, { first: 'SIGTERM', graceMs: 1, last: 'SIGKILL' }))).toBe(false);
  await expectNoSignal(server);
  expect(await releaseDataDirectory(directory)).toBeNull();

  const data = dataDirectory(directory);
  acquireInstanceLock(data);
  expect(() => acquireInstanceLock(data)).toThrow(/cannot tell whether process \d+.*up\.pid/);
});
