// @module-tag linux
// @module-tag git
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { copyCheckout, withMutantOnDisk } from '../../../tools/mutation/checkout-copy.mjs';
import { Program } from '../../support/launcher/program.js';
import { ROOT } from '../../support/package-install.js';

let copy: string;

beforeAll(() => void (copy = copyCheckout(ROOT)));

function start(command: string, args: readonly string[], variables = {}): Program {
  const program = new Program(command, args, {
    cwd: copy,
    env: { ...process.env, GITHUB_STEP_SUMMARY: '', ...variables },
  });
  onTestFinished(async () => void (await program.stop()));
  return program;
}

it.each(['SIGINT', 'SIGTERM'] as const)('a sweep ends its simulator at %s', async (signal) => {
  const seed = String(randomInt(1e9, 2e9));
  const sweep = start('.ci/sweep', ['network', '0'], { SWEEP_FIRST_SEED: seed, SWEEP_BATCH: '500' });
  const isSimulating = () => spawnSync('pgrep', ['-f', `^node tools/simulate.mjs .*${seed}`]).status === 0;
  await expect.poll(isSimulating).toBe(true);
  await sweep.stop(signal);
  await expect.poll(isSimulating).toBe(false);
});

it.each([[[]], [['--json']]])('a sweep with %j fails with a command that replays the failure', async (options) => {
  const mutant = { file: 'libs/raft/src/reads.ts', find: 'leader.confirmRound += 1;', replace: 'throw new Error();' };
  const variables = { SWEEP_FIRST_SEED: '7', SWEEP_BATCH: '2' };
  const sweep = () => start('.ci/sweep', ['network', '0', '--seconds', '1', ...options], variables).ended;
  expect(await sweep()).toMatchObject({ code: 0 });
  expect(await withMutantOnDisk(copy, mutant, sweep)).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^2 runs, [^]*^Replay the failures[^]*npm run simulate -- .*--seeds? 7/m),
  });
});

it('a sweep that runs no seed fails', async () => {
  expect(await start('.ci/sweep', ['network', '0', '--seeds', '5..1']).ended).toMatchObject({ code: 1 });
});

it('a part with a source that does not exist is refused', async () => {
  const part = { sources: ['libs/raft/src/reads.ts', 'libs/raft/src/moved.ts'], tests: [], accepted: {} };
  writeFileSync(join(copy, 'tools/mutation/generated/parts/moved.yaml'), JSON.stringify(part));
  const { code, stderr } = await start(process.execPath, ['tools/mutation/generated/main.mjs', 'moved']).ended;
  expect([code, stderr]).toEqual([2, expect.stringContaining('libs/raft/src/moved.ts names no source')]);
});

it.each([
  ['stalls', 'if (run === 4) await new Promise((resolve) => setTimeout(resolve, 2_000))'],
  ['waits', 'if (run >= 4) await new Promise((resolve) => setTimeout(resolve, 2_000))'],
  ['blocks', 'if (run >= 4) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 9_000)'],
])('a test that suddenly %s kills no generated mutant', async (name, delay) => {
  const part = { sources: [`libs/bytes/src/${name}.ts`], tests: [`libs/bytes/src/${name}.`], accepted: {} };
  writeFileSync(join(copy, `tools/mutation/generated/parts/${name}.yaml`), JSON.stringify(part));
  writeFileSync(join(copy, `libs/bytes/src/${name}.ts`), 'export function touch(): void { void 0; }');
  writeFileSync(
    join(copy, `libs/bytes/src/${name}.test.ts`),
    `import { appendFileSync, statSync } from 'node:fs';
import { it } from 'vitest';
import { touch } from './${name}.js';
it('asserts nothing', async () => {
  touch();
  appendFileSync('${name}', 'x');
  const run = statSync('${name}').size;
  ${delay};
});`,
  );
  expect(await start(process.execPath, ['tools/mutation/generated/main.mjs', name]).ended).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('0.0% of 1 mutants (killed 0, hangs 0, equivalent 0, speed 0, survives 1'),
  });
});
