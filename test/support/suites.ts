import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';

/** A test file belongs to the first suite with a rule that matches its path, and otherwise to `integration`. */
const RULES = [
  ['kubernetes', /^test\/release\/kubernetes\//],
  ['upgrade', /^test\/release\/upgrade\//],
  ['release', /\.release\.test\.ts$/],
  ['deep-sweep', /\/(sweep|determinism)\.deep\.test\.ts$/],
  ['deep', /\.deep\.test\.ts$/],
  // `npm test` keeps a real cluster on each store, and the built CLI.
  ['integration', /^test\/e2e\/(cluster\/availability|cli\/cli)\.test\.ts$/],
  ['system', /^test\/(contracts|e2e|release|repo|raft\/simulation)\//],
  // Parts whose tests are about real servers, processes and sockets.
  [
    'system',
    /^(libs\/storage-postgres|apps\/cli\/src\/supervisor)\/|\/(sockets|unread-responses|large-commit)\.test\.ts$/,
  ],
  // Sweeps.
  ['system', /(\.model|\/power-loss|\/raft-9-3-availability|\/unfinished-entry|\/state-changes)\.test\.ts$/],
  // These need no build, process or server.
  ['unit', /^libs\/(bytes|contracts|node-service|raft|replica|scheduler|state-machine|storage-(key-value|memory))\//],
  ['unit', /^libs\/config\/src\/(rules|schemas)\//],
  ['unit', /^apps\/sdk\/src\/(config|connection|elections|errors|fencing|kv|leases|locks|requests|session|watch)\//],
  ['unit', /^test\/(simulator|raft\/(mit-labs|paper|scenarios))\//],
] as const;

/** Files that only `test:release` runs. They are slow, and a change that breaks one nearly always fails a test of the gate too. */
const BEFORE_RELEASE = [
  /\.release\.test\.ts$/,
  // The gate installs both tarballs, and uses them with the current Nest.
  /^test\/release\/packages\/(embedded-node|neighbours|nest-cli|nest-orders|plugins|testing)\./,
  // The gate renders the chart, and compares its values with each release.
  /^test\/release\/helm\/(nodes|pre-stop|restore)\./,
  // These test the simulator. The gate has the sweep, and a sample of mutants.
  /^test\/raft\/simulation\/(determinism|fleet)\.deep/,
  // The gate checks the links, commands and types of every page, and runs the other pages.
  /^test\/repo\/docs\/(site\/browser|examples\/(configuration|nest|operate|recipes|reference))\./,
  // The gate signs in to the dashboard, and checks that it shows no secret.
  /^test\/e2e\/dashboard\/(cluster|config|drafts|job-controls|jobs|locks|origins|peers|plan|rollouts)\.deep/,
  // Procedures and examples that restart many nodes. The gate tests their parts.
  /^test\/e2e\/(auth\/recovery|backup\/lost-majority|python\/python|secrets\/key-rotation|tls\/(migration|up-secure))\.deep/,
  /^test\/e2e\/(cluster\/(memory-cap|single-founder)|storage\/demo)\.deep/,
  // The gate takes a pair through its faults, and restores dumps and promotes a stale replica under it.
  /^test\/e2e\/standby\/(copies\/(restores|trees)|tls-proxy)\.deep/,
  // The gate kills nodes and databases, and simulates these rarer faults of a store.
  /^test\/e2e\/storage\/(database-failures-no-writes|follower-without-room|lost-database|rolled-back-store|store-damage)\.deep/,
];

/** A test file whose text matches one of these gets a process of its own. */
const NEEDS_OWN_PROCESS = [
  // Replaces modules.
  /\bvi\.(mock|doMock|resetModules)\(/,
  // Counts the memory, sockets, files or listeners of the whole process.
  /support\/heap\.js|memoryUsage\(|getActiveResourcesInfo|\/proc\/self\/|process\.listenerCount/,
  // Changes the process, or a global registry or budget.
  /process\.(chdir|umask)\(|defineProperty\(process|support\/telemetry\.js|\bOpenFeature\.|overrideLogger|\/inbox\.js/,
  // Limits the size of its own files. Once a library has listened for SIGXFSZ, that signal ends the process.
  /--pid=\$\{process\.pid\}/,
  // The SDK warns once per process, and its Nest module keeps a register of hooks and of open applications.
  /= vi\.spyOn\(process, 'emitWarning'|\b(ApplyConfig|ConfigHealth|latchkeyConfigLoader)\b/,
];

export type Suite = (typeof RULES)[number][0];
export type TestFile = {
  readonly path: string;
  readonly suite: Suite;
  readonly needsOwnProcess: boolean;
  readonly isInGate: boolean;
  readonly isInRelease: boolean;
};

export function findTestFiles(root: string): TestFile[] {
  return ['apps', 'libs', 'test', 'tools']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => join(folder, path)),
    )
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => path.replaceAll(sep, '/'))
    .map((path) => {
      const text = readFileSync(join(root, path), 'utf8');
      const isInGate = !BEFORE_RELEASE.some((rule) => rule.test(path));
      return {
        path,
        suite: RULES.find(([, rule]) => rule.test(path))?.[0] ?? 'integration',
        needsOwnProcess: NEEDS_OWN_PROCESS.some((sign) => sign.test(text)),
        isInGate,
        isInRelease: !isInGate || /^import .*\/support\/gate\.js';$/m.test(text),
      };
    });
}
