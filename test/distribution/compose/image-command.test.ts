// @module-tag unshare
// @module-tag pgrep
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readSource, ROOT } from '../../repo/rules/source-files.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program, type Variables } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';

const instruction = (name: string): string[] =>
  JSON.parse(new RegExp(`^${name} (.*)`, 'm').exec(readSource('Dockerfile'))?.[1] ?? '[]');

/** Runs a command as process 1, sends one SIGTERM once it has printed `moment`, and returns its exit code. */
async function stopAt(moment: RegExp, command: string[], variables: Variables): Promise<number | null> {
  const env = { ...process.env, ...variables };
  const container = new Program('unshare', ['--pid', '--kill-child', ...command], { cwd: ROOT, env });
  onTestFinished(() => void container.child.kill('SIGKILL'));
  await container.printed(moment);
  process.kill(Number(execFileSync('pgrep', ['-P', `${container.child.pid}`])), 'SIGTERM');
  return (await container.ended).code;
}

describe("one SIGTERM ends the image's default command", { tags: ['tini'] }, () => {
  it.each([
    ["in the base image's entry point", 'docker-entrypoint.sh', 'echo now; sleep 20', 143],
    ['while it chooses the runtime settings', 'env', 'echo now >&2; sleep 20', 143],
    ['before Node has a handler', 'node', 'echo now; exec sleep 20', 143],
    ['after the node has stopped', 'node', 'trap "sleep 0.1; exit 7" TERM; echo now; sleep 20 & wait', 7],
  ])('%s', async (_, program, script, exitCode) => {
    const folder = scratchDirectory();
    writeFileSync(join(folder, program), `#!/bin/sh\n[ "$1" != --version ] || exit 0\n${script}`, { mode: 0o755 });
    const variables = { PATH: `${folder}:${process.env['PATH']}`, LATCHKEY_CLIENT_HOST: '127.0.0.1' };
    expect(await stopAt(/now/, [...instruction('ENTRYPOINT'), ...instruction('CMD')], variables)).toBe(exitCode);
  });
});

// The charts 0.2.0 and 0.3.0 start it that way.
describe('one SIGTERM ends a node that is itself process 1', () => {
  async function stopNodeAt(moment: RegExp, storage: string): Promise<number | null> {
    const [port] = await freePorts(2);
    return stopAt(moment, [process.execPath, 'dist/server/bundle/main.js'], {
      LATCHKEY_STORAGE: storage,
      LATCHKEY_CLIENT_PORT: `${port}`,
      LATCHKEY_PEER_PORT: `${port + 1}`,
    });
  }

  it('while it waits for its store', async () => {
    const store = join(scratchDirectory(), 'store.mjs');
    writeFileSync(store, "console.log('opening'); await new Promise((resolve) => setTimeout(resolve, 20_000));");
    expect(await stopNodeAt(/opening/, store)).toBe(143);
  });

  it('in good order once it has started', async () => {
    expect(await stopNodeAt(/"started"/, 'memory')).toBe(0);
  });
});
