import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { mutationPlugin } from './tools/mutation/apply-mutant.mjs';

const source = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const LIBS = readdirSync(source('./libs'));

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
    include: ['apps/*/src/**/*.test.ts', 'libs/**/*.test.ts', 'test/**/*.test.ts'],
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
