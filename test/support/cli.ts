import { fileURLToPath, pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { onTestFinished } from 'vitest';
import type { Output } from '../../apps/cli/src/output/output.js';
import { printableJson, printableLines } from '../../apps/cli/src/output/printable.js';
import type * as Cli from '../../apps/cli/src/program.js';
import { builtFile } from './launcher/built-file.js';
import { Program, type Ended, type Variables } from './launcher/program.js';

export const CLI_ENTRY = fileURLToPath(new URL('../../apps/cli/bin/latchkey.mjs', import.meta.url));

/** With these words, a command hands its streams and signals to children, may read stdin, or lets Commander print. */
const NEEDS_PROCESS = /^(up|node|lock|once|exec|txn|-|--secret|help|--help|--version)$/;
const CLIENT_VARIABLE = /^LATCHKEY_(ENDPOINTS|TOKEN|TOKEN_FILE|CA|CERT|KEY)$/;

/** The commands in flight in this process. They share its environment, so one with other variables gets a process. */
let running: { readonly variables: Variables; readonly ownEnv: NodeJS.ProcessEnv; count: number } | null = null;

function launch(args: readonly string[], variables: Variables = {}, entry = CLI_ENTRY, input?: string): Program {
  const program = Program.node([entry, ...args], {
    env: { ...(running?.ownEnv ?? process.env), ...variables },
    stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
  });
  program.child.stdin?.end(input);
  return program;
}

/** Starts the built command line, and kills it when the test ends. */
export function start(args: readonly string[], variables?: Variables, entry?: string): Program {
  const program = launch(args, variables, entry);
  onTestFinished(async () => void (await program.stop('SIGKILL')));
  return program;
}

/** Runs the built command line to its end, in a process of its own. */
export function runProcess(args: readonly string[], variables?: Variables): Promise<Ended> {
  return launch(args, variables).ended;
}

/** Runs the built command line to its end: in the test's process, unless the command needs one of its own. */
export async function run(args: readonly string[], variables: Variables = {}): Promise<Ended> {
  const needsProcess =
    args.some((word) => NEEDS_PROCESS.test(word)) || Object.keys(variables).some((name) => !CLIENT_VARIABLE.test(name));
  if (needsProcess) return runProcess(args, variables);
  const { runProgram } = (await import(pathToFileURL(builtFile('cli/apps/cli/src/program.js')).href)) as typeof Cli;
  if (running !== null && !isDeepStrictEqual(running.variables, variables)) return runProcess(args, variables);
  const calls = (running ??= { variables, ownEnv: process.env, count: 0 });
  process.env = { ...calls.ownEnv, ...variables };
  calls.count += 1;
  return recordOutput((output) => runProgram(['node', 'latchkey', ...args], output)).finally(() => {
    calls.count -= 1;
    if (calls.count > 0) return;
    process.env = calls.ownEnv;
    running = null;
  });
}

/** As `run`, against these nodes. With `entry` or `input`, it always starts a process. */
export function runCli(
  endpoints: readonly string[],
  args: readonly string[],
  entry?: string,
  input?: string,
): Promise<Ended> {
  const variables = { LATCHKEY_ENDPOINTS: endpoints.join(',') };
  return (entry ?? input) === undefined ? run(args, variables) : launch(args, variables, entry, input ?? '').ended;
}

/** Collects what a command would write to pipes. */
export async function recordOutput(command: (output: Output) => Promise<void>): Promise<Ended> {
  const ended = { code: 0, stdout: '', stderr: '' };
  await command({
    line: (text) => (ended.stdout += `${text}\n`),
    note: (text) => (ended.stderr += `${printableLines(text)}\n`),
    json: (value) => (ended.stdout += `${printableJson(value)}\n`),
    bytes: (value) => (ended.stdout += Buffer.from(value).toString()),
    exitWith: (code) => (ended.code = code),
  });
  return ended;
}
