import { expect, onTestFinished, vi } from 'vitest';
import { CLI_ENTRY } from './cli.js';
import { Program } from './launcher/program.js';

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
  let output = '';
  const onOutput = (text: string): void => void (output += text.replaceAll('\r', ''));
  const { child, ended } = options.pty
    ? new Program('script', ['-qefc', command, '/dev/null'], { env, onOutput })
    : new Program('sh', ['-c', command], { env, onOutput, detached: true });
  onTestFinished(() => void child.kill('SIGKILL'));
  return {
    type: (keys) => void child.stdin?.write(keys),
    shows: async (pattern) => {
      await vi.waitFor(() => expect(output).toMatch(pattern), { timeout: 60_000 });
      return pattern.exec(output)?.[1] ?? '';
    },
    ended: ended.then(({ code }) => ({ code, output })),
  };
}
