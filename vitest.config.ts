import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { defaultExclude, defineConfig, type TestUserConfig, type ViteUserConfig } from 'vitest/config';
import { checkRequirements } from './test/support/requirements.js';
import { SkipReporter } from './test/support/skip-reporter.js';
import { mutationPlugin } from './tools/mutation/apply-mutant.mjs';

const source = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const ALIASES: Record<string, [string]> = JSON.parse(readFileSync(source('./tsconfig.json'), 'utf8')).compilerOptions
  .paths;

const requirements = await checkRequirements();

/** The slow suites run only when the command line names them or one of their files. */
const isNamed = (part: string): boolean => process.argv.slice(2).some((argument) => argument.includes(part));
const isMutationRun = process.env['LATCHKEY_MUTANT'] !== undefined;
const DEEP = '**/*.deep.test.ts';
const UPGRADE = 'test/release/upgrade/**/*.test.ts';
const KUBERNETES = 'test/release/kubernetes/*.test.ts';

/** The tests of `npm run test:unit`, which need no build, process or server. */
const UNIT = [
  'libs/{bytes,config/src/rules,config/src/schemas,contracts,node-service,raft,replica,state-machine,storage-key-value,storage-memory}',
  'apps/sdk/src/{config,connection,elections,errors,fencing,kv,leases,locks,requests,session,watch}',
  'test/raft/{mit-labs,paper,scenarios}',
  'test/simulator',
].map((folder) => `${folder}/**/*.test.ts`);
const ALL = ['{apps,tools}/*/src/**/*.test.ts', 'libs/**/*.test.ts', 'test/**/*.test.ts'];

function project({ exclude = [], ...options }: TestUserConfig): ViteUserConfig {
  return {
    plugins: [mutationPlugin()],
    resolve: {
      alias: Object.entries(ALIASES).map(([find, [path]]) => ({ find, replacement: source(path) })),
    },
    test: {
      exclude: [...defaultExclude, ...exclude],
      setupFiles: ['test/support/file-setup.ts'],
      // Transforming the sources is most of a short run. A mutant changes them without changing the files.
      experimental: { fsModuleCache: !isMutationRun },
      tags: requirements,
      provide: { hasPostgres: requirements.some(({ name, skip }) => name === 'postgres' && skip !== true) },
      // A test that starts nodes waits for them for up to a minute on a busy machine.
      testTimeout: 120_000,
      hookTimeout: 120_000,
      expect: { poll: { timeout: 60_000, interval: 50 } },
      ...options,
    },
  };
}

export default defineConfig({
  test: {
    projects: [
      project({ name: 'unit', include: UNIT, exclude: [DEEP], isolate: false }),
      // A process for each file: sockets and timers that one file leaves behind would change the results of the next.
      project({ name: 'integration', include: ALL, exclude: [...UNIT, DEEP, UPGRADE, KUBERNETES] }),
      project({
        name: 'deep',
        testTimeout: 300_000,
        include: isNamed('.deep') || isMutationRun ? [`{apps,libs,test,tools}/${DEEP}`] : [],
        exclude: [UPGRADE],
      }),
      project({
        name: 'upgrade',
        testTimeout: 300_000,
        include: isNamed('test/release/upgrade') ? [UPGRADE] : [],
        globalSetup: 'test/release/upgrade/released-build.ts',
        // Node loads the released SDK as it is, without Vite.
        server: { deps: { external: [/\/dist\//] } },
      }),
      project({
        name: 'kubernetes',
        testTimeout: 900_000,
        include: isNamed('test/release/kubernetes') ? [KUBERNETES] : [],
      }),
    ],
    globalSetup: 'test/support/run-directory.ts',
    reporters: ['default', new SkipReporter()],
    // Two cores: more files at once only make the real clusters of the integration tests wait for each other.
    maxWorkers: 2,
    coverage: {
      provider: 'v8',
      include: ['libs/raft/src/**', 'libs/state-machine/src/**'],
      exclude: ['**/*.test.ts'],
      reporter: ['text-summary', 'text'],
    },
  },
});
