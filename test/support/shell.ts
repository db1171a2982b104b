import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, vi } from 'vitest';
import { CLI_ENTRY } from './cli.js';

export type Shell = {
  readonly type: (keys: string) => void;
  /** Waits for output, and returns the pattern's first group. */
  readonly shows: (pattern: RegExp) => Promise<string>;
  readonly ended: Promise<{ readonly code: unknown; readonly output: string }>;
};

/** The built CLI, as words of a shell command. */
export const LATCHKEY = `"${process.execPath}" "${CLI_ENTRY}"`;

/** Runs a shell command on a new pseudo-terminal (through util-linux `script`), or without any terminal. */
export function startShell(
  command: string,
  options: { readonly pty: boolean; readonly endpoints: readonly string[] },
): Shell {
  const env = { ...process.env, SHELL: '/bin/sh', LATCHKEY_ENDPOINTS: options.endpoints.join(',') };
  const child = options.pty
    ? spawn('script', ['-qefc', command, '/dev/null'], { env })
    : spawn('sh', ['-c', command], { env, detached: true });
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output += text.replaceAll('\r', '')));
  return {
    type: (keys) => void child.stdin.write(keys),
    shows: async (pattern) => {
      await vi.waitFor(() => expect(output).toMatch(pattern), { timeout: 30_000 });
      return pattern.exec(output)?.[1] ?? '';
    },
    ended: once(child, 'close').then(([code]) => ({ code, output })),
  };
}
