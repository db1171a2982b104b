// Runs tests on request, with or without a mutant. One Vitest serves all requests, because its start takes longer than most tests.
import { resolve } from 'node:path';
import { createVitest } from 'vitest/node';
import { PATTERN_FLAG, verdictOf } from './verdict.mjs';

let ended;
const reporter = { onTestRunEnd: (modules, errors) => void (ended = { modules, errors }) };
const vitest = await createVitest('test', {
  watch: false,
  bail: 1,
  maxWorkers: 1,
  cache: false,
  reporters: [reporter],
});
await vitest.standalone();

async function run({ tests, mutant }) {
  const pattern = tests.find((word) => word.startsWith(PATTERN_FLAG));
  const files = await vitest.globTestSpecifications(tests.filter((word) => word !== pattern));
  vitest.setGlobalTestNamePattern(pattern?.slice(PATTERN_FLAG.length) ?? '');
  process.env.LATCHKEY_MUTANT = mutant?.id ?? '';
  vitest.config.env = { ...vitest.config.env, LATCHKEY_MUTANT: process.env.LATCHKEY_MUTANT };
  if (mutant) vitest.invalidateFile(resolve(mutant.file));
  await vitest.runTestSpecifications(files);
  if (mutant) vitest.invalidateFile(resolve(mutant.file));
  const { modules, errors } = ended;
  return verdictOf(
    modules.flatMap(({ children, relativeModuleId: file }) =>
      Array.from(children.allTests(), (test) => ({ file, name: test.fullName, ...test.result() })),
    ),
    [
      ...errors,
      ...modules.flatMap((module) => [module, ...module.children.allSuites()].flatMap((each) => each.errors())),
    ],
  );
}

process.on('message', (request) => void run(request).then((verdict) => process.send(verdict)));
process.on('disconnect', () => void vitest.exit(true));
