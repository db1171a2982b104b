#!/usr/bin/env node
import { enableCompileCache } from '@latchkey/compile-cache';
import { codeOf } from '@latchkey/text';
import { CliError, messageOf } from './cli-error.js';
import { EXIT_CODE } from './exit-code.js';

let isToldToEnd = false;

// A node keeps whatever its process has loaded, so it starts without the other commands.
await (process.argv.length === 3 && process.argv[2] === 'node' ? runNode() : runCommand());

async function runNode(): Promise<void> {
  const { becomeNode } = await import('./supervisor/become-node.js');
  await becomeNode().catch((error: unknown) => {
    if (!(error instanceof CliError)) throw error;
    process.stderr.write(`latchkey: ${error.message}\n`);
    process.exitCode = error.exitCode;
  });
}

async function runCommand(): Promise<void> {
  process.stdout.on('error', (error) => {
    if (codeOf(error) === 'EPIPE') endWithoutReader();
    else tellOfLostOutput(error);
  });
  process.stderr.on('error', () => undefined);
  enableCompileCache(new URL(import.meta.url));
  const { runProgram } = await import('./program.js');
  await runProgram(process.argv);
}

/**
 * Exits quietly when the output pipe closes (`latchkey … | head`). A command that must clean up first, such as `up` or `lock`, gets
 * SIGTERM instead.
 */
function endWithoutReader(): void {
  if (process.listenerCount('SIGTERM') === 0) process.exit();
  // Signals only once: the cleanup writes more output, and a second signal would abort it.
  if (!isToldToEnd) process.kill(process.pid, 'SIGTERM');
  isToldToEnd = true;
}

/** Sets a failing exit code but keeps running, so that a full disk under `latchkey up > up.log` does not stop the cluster. */
function tellOfLostOutput(error: Error): void {
  if (process.exitCode === undefined) process.stderr.write(`latchkey: cannot write the output: ${messageOf(error)}\n`);
  process.exitCode ??= EXIT_CODE.failure;
}
