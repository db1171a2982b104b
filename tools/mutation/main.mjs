// `npm run mutate`: applies each mutant in turn and runs its tests until one fails. Exit 1 unless all are killed.
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { mutate } from './apply-mutant.mjs';
import { copyCheckout, needsCopy, withMutantOnDisk } from './checkout-copy.mjs';
import { Judge } from './judge.mjs';
import { MUTANTS } from './mutants.mjs';
import { SEARCHES } from './searches.mjs';
import { PATTERN_FLAG } from './verdict.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const ANY_VIOLATION = /is broken/;
const LABELS = { failed: 'killed ', passed: 'ALIVE  ', unclear: 'UNCLEAR' };
const USAGE = `usage: npm run mutate -- [options]

  --only ID        this mutant; may be repeated
  --fixes          the mutants that undo a safety fix, or another grave fix
  --searches       the mutants that the simulator's invariants must kill, by simulation alone
  --sample COUNT   so many, chosen by --sample-seed N
  --no-simulation  by tests alone
  --timeout S      gives up a run or a search after so many seconds (3600)`;

const { values } = parseArgs({
  options: {
    only: { type: 'string', multiple: true },
    fixes: { type: 'boolean', default: false },
    searches: { type: 'boolean', default: false },
    timeout: { type: 'string', default: '3600' },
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

const timeoutMs = Number(values.timeout) * 1_000;
const testerIn = (root) => new Judge({ script: 'test-process.mjs', root, timeoutMs });
const simulatorWith = (mutantId) => new Judge({ script: 'search-process.mjs', root: ROOT, timeoutMs, mutantId });
const searchesOf = (id) => SEARCHES.filter((search) => search.id === id);

/** Lists of tests to try in turn. The tests beside the source kill most mutants, in a fraction of the library's time. */
function suitesOf({ id, file, tests }) {
  if (tests !== undefined) return [tests];
  if (searchesOf(id).length > 0) return [];
  const lib = file.split('/').slice(0, 2).join('/');
  const whole = lib === 'libs/raft' ? [lib, 'test/raft/paper', 'test/raft/scenarios'] : [lib];
  const beside = file.replace(/\.ts$/, '.test.ts');
  return existsSync(ROOT + beside) ? [[beside], whole] : [whole];
}

async function byTests(mutant, tests) {
  const judge = needsCopy(mutant) ? copyTester : tester;
  const verdict = await (needsCopy(mutant)
    ? withMutantOnDisk(copy, mutant, () => judge.ask({ tests }))
    : judge.ask({ tests, mutant }));
  if (verdict.state !== 'failed') return verdict;
  return judge.confirm(verdict, { tests: [verdict.file, ...tests.filter((word) => word.startsWith(PATTERN_FLAG))] });
}

async function bySearch(search) {
  const mutated = simulatorWith(search.id);
  const verdict = await mutated.ask(search);
  await mutated.close();
  return verdict.state === 'failed'
    ? simulator.confirm(verdict, { runs: [verdict.run], violation: ANY_VIOLATION })
    : verdict;
}

async function byAnyMeans(mutant) {
  const { id, undoes } = mutant;
  let verdict = { state: 'unclear', detail: 'only a simulation kills it' };
  for (const tests of suitesOf(mutant)) {
    verdict = await byTests(mutant, tests);
    if (verdict.state !== 'passed') return verdict;
  }
  // The gate must cover a safety fix, so no search may stand in for its tests.
  if (values['no-simulation'] || undoes !== undefined || needsCopy(mutant)) return verdict;
  if (verdict.state === 'passed') console.error(`${id} survives its tests; searching simulations`);
  return bySearch(searchesOf(id)[0] ?? { id, series: 'swarm', violation: ANY_VIOLATION });
}

function chosen() {
  const all = MUTANTS.filter(({ id }) => values.only?.includes(id) ?? true)
    .filter(({ undoes }) => !values.fixes || undoes !== undefined)
    .filter(({ id }) => !values.searches || searchesOf(id).length > 0);
  if (values.sample === undefined) return all;
  const seed = Number(values['sample-seed'] ?? Date.now());
  const shuffled = all.map((mutant, index) => ({ mutant, key: Math.imul(seed + index, 0x9e3779b1) >>> 0 }));
  shuffled.sort((left, right) => left.key - right.key);
  console.log(`sample ${values.sample} of ${all.length}, --sample-seed ${seed}`);
  return shuffled.slice(0, Number(values.sample)).map(({ mutant }) => mutant);
}

const mutants = chosen();
const missing = values.only?.filter((id) => !mutants.some((mutant) => mutant.id === id)) ?? [];
if (mutants.length === 0 || missing.length > 0 || !(timeoutMs > 0)) {
  console.error(missing.length > 0 ? `these options select no mutant called ${missing.join(', ')}` : USAGE);
  process.exit(2);
}
// Throws for a mutant that no longer fits its source.
for (const mutant of mutants) mutate(mutant, readFileSync(ROOT + mutant.file, 'utf8'));
// The handlers of `exit` end the child processes and remove the copy.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
const copy = mutants.some(needsCopy) ? copyCheckout(ROOT) : null;
const [tester, copyTester, simulator] = [testerIn(ROOT), testerIn(copy), simulatorWith('')];
const left = new Set();
for (const mutant of mutants) {
  for (const search of values.searches ? searchesOf(mutant.id) : [null]) {
    const startMs = performance.now();
    const { state, detail } = await (search === null ? byAnyMeans(mutant) : bySearch(search));
    if (state !== 'failed') left.add(mutant.id);
    console.log(
      `${LABELS[state]} ${mutant.id} (${Math.round((performance.now() - startMs) / 1_000)} s): ${mutant.breaks}`,
    );
    console.log(`        ${detail}`);
  }
}
await Promise.all([tester.close(), copyTester.close(), simulator.close()]);
console.log(`${mutants.length - left.size} of ${mutants.length} mutants killed`);
if (left.size > 0) {
  console.error(`not killed: ${[...left].join(', ')}`);
  process.exitCode = 1;
}
