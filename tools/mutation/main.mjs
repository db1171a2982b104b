// `npm run mutate`: applies each mutant in turn and runs the suite until it fails. Exit 1 when a mutant lives.
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { mutate } from './apply-mutant.mjs';
import { MUTANTS } from './mutants.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const VITEST = fileURLToPath(new URL('../../node_modules/vitest/vitest.mjs', import.meta.url));
/** Seeds that a mutant must survive to be called alive. */
const SIMULATION = ['tools/simulate.mjs', '--seeds', '1..60', '--seconds', '30', '--stop'];
const USAGE = 'usage: npm run mutate -- [--only ID]… [--sample COUNT] [--sample-seed N] [--no-simulation]';

const { values } = parseArgs({
  options: {
    only: { type: 'string', multiple: true },
    sample: { type: 'string' },
    'sample-seed': { type: 'string' },
    'no-simulation': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

if (values.help) {
  console.log(USAGE);
  process.exit(0);
}

/** Lists of tests to try in turn. The tests beside the source kill most mutants, in a fraction of the library's time. */
function suitesOf({ file, tests }) {
  if (tests !== undefined) return [tests];
  const lib = file.split('/').slice(0, 2).join('/');
  const whole = lib === 'libs/raft' ? [lib, 'test/raft/paper', 'test/raft/scenarios'] : [lib];
  const beside = file.replace(/\.ts$/, '.test.ts');
  return existsSync(ROOT + beside) ? [[beside], whole] : [whole];
}

/** In the output of vitest. */
const FAILED_FILE = /FAIL.*?([\w/-]+(?:\.[\w-]+)*\.test\.ts)/;

/** A mutant that does not parse, or uses a name that is gone, fails any test without testing it. */
const INVALID_CODE = /ReferenceError: .* is not defined|Transform failed.*/;

/** A mutant that makes the suite hang is noticed too. */
const MAX_RUN_MS = 600_000;

function run(args, mutantId) {
  const env = { ...process.env, LATCHKEY_MUTANT: mutantId };
  // A group of its own: workers that hang are ended together with their parent.
  const child = spawn(process.execPath, args, { cwd: ROOT, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  const output = [];
  child.stdout.on('data', (chunk) => output.push(chunk));
  child.stderr.on('data', (chunk) => output.push(chunk));
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => process.kill(-Number(child.pid), 'SIGKILL'), MAX_RUN_MS);
    child.once('error', reject);
    child.once('close', (status) => {
      clearTimeout(timer);
      resolve({ passed: status === 0, isTimedOut: status === null, output: Buffer.concat(output).toString() });
    });
  });
}

const vitest = (paths) => [VITEST, 'run', ...paths, '--bail', '1', '--reporter', 'dot'];
const knownToPass = new Set();

/** Tests that fail or time out anyway would kill every mutant. */
async function requirePassing(args) {
  const command = args.join(' ');
  if (knownToPass.has(command)) return;
  const { passed, output } = await run(args, '');
  knownToPass.add(command);
  if (passed) return;
  console.error(`${command} fails without any mutant:\n${output}`);
  process.exit(2);
}

/** What notices it; null when nothing does. */
async function killerOf(mutant) {
  for (const paths of suitesOf(mutant)) {
    const { passed, isTimedOut, output } = await run(vitest(paths), mutant.id);
    if (passed) continue;
    const invalid = INVALID_CODE.exec(output);
    if (invalid !== null) {
      console.error(`${mutant.id} is not valid code, and counts as alive: ${invalid[0]}`);
      return null;
    }
    const failedFile = FAILED_FILE.exec(output)?.[1];
    await requirePassing(vitest(failedFile === undefined ? paths : [failedFile]));
    return failedFile ?? (isTimedOut ? 'unit tests hang' : 'unit tests');
  }
  if (values['no-simulation'] || (await run(SIMULATION, mutant.id)).passed) return null;
  await requirePassing(SIMULATION);
  return 'simulation';
}

function chosen() {
  if (values.only !== undefined) return MUTANTS.filter(({ id }) => values.only.includes(id));
  if (values.sample === undefined) return MUTANTS;
  const seed = Number(values['sample-seed'] ?? Date.now());
  const shuffled = MUTANTS.map((mutant, index) => ({ mutant, key: Math.imul(seed + index, 0x9e3779b1) >>> 0 }));
  shuffled.sort((left, right) => left.key - right.key);
  console.log(`sample ${values.sample} of ${MUTANTS.length}, --sample-seed ${seed}`);
  return shuffled.slice(0, Number(values.sample)).map(({ mutant }) => mutant);
}

const mutants = chosen();
if (mutants.length === 0 || mutants.length < new Set(values.only).size) {
  console.error(USAGE);
  process.exit(2);
}
// Throws for a mutant that no longer fits its source, which would otherwise fail every test and count as killed.
for (const mutant of mutants) mutate(mutant, readFileSync(ROOT + mutant.file, 'utf8'));
const alive = [];
for (const mutant of mutants) {
  const killer = await killerOf(mutant);
  if (killer === null) alive.push(mutant.id);
  console.log(
    `${killer === null ? 'ALIVE ' : 'killed'}  ${mutant.id}${killer === null ? '' : ` (${killer})`}: ${mutant.breaks}`,
  );
}
console.log(`${mutants.length - alive.length} of ${mutants.length} mutants killed`);
if (alive.length > 0) {
  console.error(`alive: ${alive.join(', ')}`);
  process.exit(1);
}
