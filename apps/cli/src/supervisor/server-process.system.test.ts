import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { holdTimeouts } from '../../../../test/support/held-timeouts.js';
import { MAX_OUTPUT_WAIT_MS, ServerProcess } from './server-process.js';

/** The server exits at once. Its child keeps the pipes, prints its own pid, and runs `script` once the server is gone. */
function startWithChild(script: string) {
  const directory = mkdtempSync(join(tmpdir(), 'latchkey-server-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const child = `process.stdin.on('end', () => { console.log(process.pid); ${script} }).resume()`;
  writeFileSync(
    join(directory, 'server.cjs'),
    `require('node:child_process').spawn(process.execPath, ['-e', ${JSON.stringify(child)}], { stdio: ['pipe', 1, 2] });
     process.exit(2);`,
  );
  const printed = { stdout: '', stderr: '' };
  const server = ServerProcess.start(
    join(directory, 'server.cjs'),
    {},
    { stdout: (chunk) => (printed.stdout += chunk), stderr: (chunk) => (printed.stderr += chunk) },
  );
  return { server, printed };
}

it('reports an exit only after the output that explains it', async () => {
  using _timeouts = holdTimeouts(MAX_OUTPUT_WAIT_MS);
  const { server, printed } = startWithChild(`setTimeout(() => console.error('the reason'), 100)`);
  expect(await server.exited).toEqual({ code: 2, signal: null });
  expect(printed.stderr).toBe('the reason\n');
});

it('reports an exit although another process keeps the output open', async () => {
  const { server, printed } = startWithChild('setTimeout(() => undefined, 600_000)');
  await expect.poll(() => printed.stdout).toMatch(/\n/);
  onTestFinished(() => void process.kill(Number(printed.stdout)));
  expect(await server.exited).toEqual({ code: 2, signal: null });
});
