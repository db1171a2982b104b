import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { defaultExclude, defineConfig } from 'vitest/config';
import { checkRequirements } from './test/support/requirements.js';
import { SkipReporter } from './test/support/skip-reporter.js';
import { mutationPlugin } from './tools/mutation/apply-mutant.mjs';

const source = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const LIBS = readdirSync(source('./libs'));

const requirements = await checkRequirements();

/** The slow suites run only when the command line names them or one of their files. */
const isNamed = (part: string): boolean => process.argv.slice(2).some((argument) => argument.includes(part));
const DEEP = isNamed('.deep') ? [] : ['**/*.deep.test.ts'];
const UPGRADE = isNamed('test/upgrade') ? ['test/upgrade/**/*.test.ts'] : [];

export default defineConfig({
  plugins: [mutationPlugin()],
  resolve: {
    alias: [
      ...LIBS.map((name) => ({ find: `@latchkey/${name}`, replacement: source(`./libs/${name}/src/index.ts`) })),
      { find: '@latchkey/sdk-core', replacement: source('./apps/sdk/src/core.ts') },
      { find: '@latchkey/sdk', replacement: source('./apps/sdk/src/index.ts') },
    ],
  },
  test: {
    projects: [
      {
        extends: true,
        test: {
          name: 'isolated',
          include: ['apps/*/src/**/*.test.ts', 'libs/**/*.test.ts', 'test/**/*.test.ts'],
          exclude: [...defaultExclude, ...DEEP, 'test/upgrade/**'],
        },
      },
      {
        extends: true,
        test: {
          name: 'upgrade',
          include: UPGRADE,
          globalSetup: 'test/upgrade/released-build.ts',
          server: { deps: { external: [/\/dist\//] } },
        },
      },
    ],
    setupFiles: ['test/support/property-seed.ts'],
    tags: requirements,
    provide: { hasPostgres: requirements.some(({ name, skip }) => name === 'postgres' && skip !== true) },
    reporters: ['default', new SkipReporter()],
    // Two cores: more files at once only make the real clusters of the integration tests wait for each other.
    maxWorkers: 2,
    // A test that starts nodes waits for them for up to a minute on a busy machine.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    coverage: {
      provider: 'v8',
      include: ['libs/raft/src/**', 'libs/state-machine/src/**'],
      exclude: ['**/*.test.ts'],
      reporter: ['text-summary', 'text'],
    },
  },
});
