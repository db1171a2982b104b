// `npm run mutate:generated`: tries Stryker's mutants of the parts. Exit 1 if one survives that is not accepted.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { instrument } from './instrument.mjs';
import { acceptedIn, PARTS } from './parts.mjs';
import { Trials } from './trials.mjs';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const USAGE = `usage: npm run mutate:generated -- [part or path]...\n\nparts: ${Object.keys(PARTS).join(', ')}`;

const startsWithAny = (path, prefixes) => prefixes.some((prefix) => path.startsWith(prefix));
const isSource = (path) => path.endsWith('.ts') && !/\.test\.ts$|\/test-support\//.test(path);
const isGateTest = (path) => path.endsWith('.test.ts') && !path.endsWith('.release.test.ts');

async function tryPart(part, sources, tests) {
  const instrumented = await instrument(sources);
  const trials = new Trials();
  await trials.use(instrumented.sources);
  for (const file of tests) await trials.add(file);
  const accepted = acceptedIn(PARTS[part], (file) => sources.includes(file) || !existsSync(file));
  const counts = { killed: 0, hangs: 0, equivalent: 0, speed: 0, survives: 0, unreached: 0 };
  for (const [file, source] of Object.entries(instrumented.sources)) {
    // With switches in all files, the tests would take several times as long.
    await trials.use({ [file]: source });
    for (const { id, line, name } of instrumented.mutants.filter((mutant) => mutant.file === file)) {
      const outcome = accepted.get(`${file}: ${name}`) ?? (await trials.of(id));
      accepted.delete(`${file}: ${name}`);
      counts[outcome] += 1;
      if (['hangs', 'survives', 'unreached'].includes(outcome)) console.log(`${outcome} ${file}:${line}: ${name}`);
    }
  }
  await trials.close();
  for (const stale of accepted.keys()) console.log(`accepted, but gone: ${stale}`);
  const score = (100 * (counts.killed + counts.hangs)) / (instrumented.mutants.length - counts.equivalent);
  const details = Object.entries(counts).map(([outcome, count]) => `${outcome} ${count}`);
  console.log(`${part}: ${score.toFixed(1)}% of ${instrumented.mutants.length} mutants (${details.join(', ')})`);
  if (counts.survives + counts.unreached + accepted.size > 0) process.exitCode = 1;
}

process.chdir(ROOT);
const listing = ['ls-files', '--cached', '--others', '--exclude-standard'];
const paths = execFileSync('git', listing, { encoding: 'utf8' }).split('\n').filter(existsSync);
const words = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PARTS);
const prefixesOf = (word) => PARTS[word]?.sources ?? [word];
const mutable = paths.filter(
  (path) => isSource(path) && Object.values(PARTS).some(({ sources }) => startsWithAny(path, sources)),
);
const unknown = words.flatMap(prefixesOf).find((prefix) => !mutable.some((path) => path.startsWith(prefix)));
if (unknown !== undefined) {
  console.error(`${unknown} names no source of a part; a path starts at the repository's root\n\n${USAGE}`);
  process.exit(2);
}
const folder = mkdtempSync(join(tmpdir(), 'latchkey-mutants-'));
process.env.LATCHKEY_INSTRUMENTED = join(folder, 'sources.json');
process.on('exit', () => rmSync(folder, { recursive: true }));
// The handlers of `exit` also end the child process.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
const chosen = mutable.filter((path) => startsWithAny(path, words.flatMap(prefixesOf)));
for (const [name, part] of Object.entries(PARTS)) {
  const sources = chosen.filter((path) => startsWithAny(path, part.sources));
  const tests = paths.filter((path) => isGateTest(path) && startsWithAny(path, part.tests));
  if (sources.length > 0) await tryPart(name, sources, tests);
}
