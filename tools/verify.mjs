// Every check of the repository, writing nothing. All of them run, even after one has failed; exit 1 if any did.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const bin = (name) => fileURLToPath(new URL(`../node_modules/.bin/${name}`, import.meta.url));

/** @type {[name: string, command: string, args: string[]][]} */
const CHECKS = [
  // The linter needs the types anyway, and has TypeScript's native compiler report their errors.
  ['types and lint', bin('oxlint'), ['--type-aware', '--type-check', '--quiet', '--ignore-pattern', '/examples']],
  // These import the packages by name, so test/distribution/packages compiles them after an install.
  ['lint of the examples', bin('oxlint'), ['--type-aware', '--quiet', 'examples']],
  [
    'imports',
    bin('depcruise'),
    [
      '--config',
      '.dependency-cruiser.mjs',
      'apps',
      'libs',
      'test/faults',
      'test/simulator',
      'tools/bench',
      'tools/demo',
    ],
  ],
  ['unused code', bin('knip'), ['--no-progress']],
  ['format', bin('oxfmt'), ['--check']],
  ['SDK reference', process.execPath, ['tools/sdk-reference.mjs', '--check']],
];

const failed = [];
const waiting = CHECKS.values();

/** @returns {Promise<void>} */
async function work() {
  for (const [name, command, args] of waiting) {
    const startMs = performance.now();
    const failure = await new Promise((resolve) => {
      execFile(command, args, { cwd: ROOT, maxBuffer: Infinity }, (error, stdout) =>
        resolve(error && stdout + error.message),
      );
    });
    const title = `${name} (${Math.round((performance.now() - startMs) / 1000)} s)`;
    console.log(failure === null ? `✓ ${title}` : `✗ ${title}\n${failure}`);
    if (failure !== null) failed.push(name);
  }
}

// Most checks use one core.
await Promise.all([work(), work()]);
if (failed.length > 0) {
  console.error(`verify: failed: ${failed.join(', ')} (npm run fix repairs lint and format)`);
  process.exit(1);
}
