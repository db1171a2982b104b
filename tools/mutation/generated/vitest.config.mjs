import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import base from '../../../vitest.config.ts';

const sources = JSON.parse(readFileSync(process.env.LATCHKEY_INSTRUMENTED, 'utf8'));
const instrumented = (id) => sources[relative('.', id)];
const [quick] = base.test.projects;

const plugin = {
  name: 'latchkey-instrumented',
  enforce: 'pre',
  configureVitest: ({ defineCacheKeyGenerator }) => defineCacheKeyGenerator(({ id }) => instrumented(id)),
  transform: (_, id) => instrumented(id),
};

export default {
  ...quick,
  plugins: [plugin, ...quick.plugins],
  test: {
    ...quick.test,
    // Only to start the worker.
    include: quick.test.include.slice(0, 1),
    globalSetup: base.test.globalSetup,
    // A thread can be reached through a BroadcastChannel. It takes no options of V8.
    pool: 'threads',
    execArgv: [],
    runner: 'tools/mutation/generated/switching-runner.mjs',
    setupFiles: [...quick.test.setupFiles, 'tools/mutation/generated/no-shrinking.mjs'],
  },
};
