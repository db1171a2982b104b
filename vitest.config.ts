import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { defineConfig, type TestUserConfig, type ViteUserConfig } from 'vitest/config';
import { plainExports } from './test/support/plain-exports.js';
import { checkRequirements } from './test/support/requirements.js';
import { SkipReporter } from './test/support/skip-reporter.js';
import { SlowFirstSequencer } from './test/support/slow-first-sequencer.js';
import { SlowestFilesReporter } from './test/support/slowest-files-reporter.js';
import { findTestFiles, type Kind, kindOf, modeOf, MODES } from './test/support/suites.js';
import { mutationPlugin } from './tools/mutation/apply-mutant.mjs';

const source = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const ALIASES: Record<string, [string]> = JSON.parse(readFileSync(source('./tsconfig.json'), 'utf8')).compilerOptions
  .paths;
const resolve = { alias: Object.entries(ALIASES).map(([find, [path]]) => ({ find, replacement: source(path) })) };

const requirements = await checkRequirements();

const isNamed = (part: string): boolean => process.argv.slice(2).some((argument) => argument.includes(part));

/** These tests need a cluster, so they run only when the command line names their folder. */
const KUBERNETES = 'test/distribution/kubernetes';
/** These tests need the build of the previous release, which other tests should not wait for. */
const UPGRADE = 'test/distribution/upgrade/';
const files = findTestFiles(source('.')).filter((path) => !path.startsWith(KUBERNETES) || isNamed(KUBERNETES));

/** Vitest sets isolation, workers and global setup per project, so a kind has several. */
function projectsOf(kind: Kind, testTimeout: number): ViteUserConfig[] {
  return [true, false].flatMap((isUpgrade) =>
    MODES.flatMap((mode) => {
      const include = files.filter(
        (path) => kindOf(path) === kind && path.startsWith(UPGRADE) === isUpgrade && modeOf(path) === mode,
      );
      const name = `${kind}${isUpgrade ? '-upgrade' : ''}${mode === 'shared' ? '' : `-${mode}`}`;
      const globalSetup = isUpgrade ? [`${UPGRADE}released-build.ts`] : [];
      const isolate = mode !== 'shared';
      const workers = mode === 'alone' ? { maxWorkers: 1, sequence: { groupOrder: 1 } } : {};
      return include.length === 0 ? [] : project({ name, include, isolate, globalSetup, testTimeout, ...workers });
    }),
  );
}

function project(options: TestUserConfig): ViteUserConfig {
  return {
    plugins: [mutationPlugin(), plainExports()],
    resolve,
    test: {
      setupFiles: ['test/support/file-setup.ts'],
      // Transforming the sources is most of a short run.
      fsModuleCache: true,
      // Node loads a build as it is, without Vite.
      server: { deps: { external: [/\/dist\//] } },
      // Most objects of a test die young, if they get the time.
      execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=32'],
      // Node parses these certificates at every start, which can double the time of a short process. Only npm needs them.
      env: {
        NODE_EXTRA_CA_CERTS: '',
        NPM_EXTRA_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'] ?? '',
        // A project does not inherit the mode.
        RECORD_RELEASES: isNamed('--mode=record') ? '1' : '',
        // Released and unbundled SDKs load this add-on in their heartbeat thread. Ending a thread during that load aborts the process.
        WS_NO_BUFFER_UTIL: '1',
      },
      tags: requirements,
      provide: { hasPostgres: requirements.some(({ name, skip }) => name === 'postgres' && skip !== true) },
      // The time limits only catch a hang: a busy machine must stay within them.
      hookTimeout: 300_000,
      expect: { poll: { timeout: 60_000, interval: 50 } },
      ...options,
    },
  };
}

export default defineConfig({
  // For the global setup.
  resolve,
  test: {
    projects: [projectsOf('quick', 120_000), projectsOf('system', 600_000), projectsOf('release', 600_000)].flat(),
    globalSetup: 'test/support/run-postgres.ts',
    reporters: ['default', new SlowestFilesReporter(), new SkipReporter()],
    // Vitest shuffles only with a sequencer of its own.
    sequence: isNamed('--sequence.shuffle') ? {} : { sequencer: SlowFirstSequencer },
    // For two cores. The third worker uses the time in which a cluster waits for an election or a lease. free-ports.ts allows no more.
    maxWorkers: 3,
    coverage: {
      provider: 'v8',
      include: ['libs/raft/src/**', 'libs/state-machine/src/**'],
      exclude: ['**/*.test.ts'],
      reporter: ['text-summary', 'text'],
    },
  },
});
