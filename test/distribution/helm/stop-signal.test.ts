// @module-tag helm
// @module-tag unshare
// @module-tag pgrep
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { scratchDirectory } from '../../support/scratch.js';
import { podOf, render } from './chart.js';

const LAUNCHER = 'tools/with-runtime-settings.sh';

/** Runs the container's command as process 1, to which the kernel delivers only the signals that it handles. */
async function startContainer(program: string, killAfterSeconds = 30) {
  const cwd = scratchDirectory();
  cpSync(new URL(`../../../${LAUNCHER}`, import.meta.url), join(cwd, LAUNCHER));
  mkdirSync(join(cwd, 'dist/server/bundle'), { recursive: true });
  writeFileSync(join(cwd, 'dist/server/bundle/main.js'), `setInterval(() => {}, 1000); ${program}; console.log('up');`);
  const [shell, flag, script] = podOf(await render({ tls: { enabled: false } })).containers[0].command;
  const command = [shell, flag, script.replace('sleep 30', `sleep ${killAfterSeconds}`)];
  const env = { ...process.env, LATCHKEY_NODE_ID: 'latchkey-0' };
  const parent = spawn('unshare', ['--pid', '--kill-child', ...command], { cwd, env });
  onTestFinished(() => void parent.kill('SIGKILL'));
  const exited = once(parent, 'exit').then(([code]) => code);
  await once(parent.stdout, 'data');
  const terminate = () => process.kill(Number(execFileSync('pgrep', ['-P', `${parent.pid}`])), 'SIGTERM');
  return { exited, terminate };
}

it.each([
  ['is still starting', '', 30, 143],
  ['misses the first signal', "process.once('SIGTERM', () => {})", 30, 143],
  ['takes a moment to stop', "process.on('SIGTERM', () => setTimeout(process.exit, 200, 0))", 30, 0],
  ['hangs', "process.on('SIGTERM', () => {})", 1, 137],
])('one SIGTERM ends the container of a node that %s', async (_, program, killAfterSeconds, exitCode) => {
  const { exited, terminate } = await startContainer(program, killAfterSeconds);
  terminate();
  expect(await exited).toBe(exitCode);
});

it("the container ends with the node's exit code", async () => {
  const { exited } = await startContainer('setImmediate(process.exit, 5)');
  expect(await exited).toBe(5);
});
