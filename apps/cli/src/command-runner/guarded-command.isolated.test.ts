// @module-tag posix
import { constants } from 'node:os';
import { describe, expect, it } from 'vitest';
import { runGuarded } from './guarded-command.js';

/** Each is a race between the command's first moment and ours. */
const ROUNDS = 8;
const KILL_AFTER_MS = 1_000;

const run = (command: string, ...args: string[]): Promise<number> =>
  runGuarded({
    command,
    args,
    environment: process.env,
    stop: new AbortController().signal,
    killAfterMs: KILL_AFTER_MS,
  });

describe('a command under a lock', () => {
  it('gets a signal that comes at its first moment', async () => {
    for (let round = 0; round < ROUNDS; round++) {
      expect(await run('sh', '-c', 'kill -TERM $PPID; exec sleep 60')).toBe(128 + constants.signals.SIGTERM);
    }
  });

  it.each([
    ['a name that is there, but cannot be run', '/etc/passwd', 126],
    ['a path through a file', '/etc/passwd/program', 126],
    ['no name', '', 126],
    ['a name that is not there', 'no-such-command', 127],
  ])('says by its exit code that it cannot be run: %s', async (_what, command, exitCode) => {
    await expect(run(command)).rejects.toMatchObject({ exitCode });
    expect(process.listenerCount('SIGQUIT')).toBe(0);
  });
});
