import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ROOT } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';

const EXAMPLE =
  /```ts tested=\S+\n(.*?)```/s.exec(await readFile(join(ROOT, 'docs/guide/testing.md'), 'utf8'))?.[1] ?? '';

/** Jest runs tests in another realm, where checks of byte arrays and plain objects can go wrong. */
const JEST_SPEC = `${EXAMPLE.replace("'vitest'", "'@jest/globals'")}
import { jest } from '@jest/globals';
import { connect } from '@latchkey/sdk';
it('stores values and expires sessions under fake timers', async () => {
  jest.useFakeTimers();
  const client = await connect(cluster.connectOptions);
  await client.config('app').set('limits', { max: [1] });
  expect((await client.config('app').get('limits'))?.value).toEqual({ max: [1] });
  const lock = await client.lock('job').acquire({ owner: { host: 'a' } });
  const lost = jest.fn();
  client.on('sessionLost', lost);
  await cluster.expireSession(client);
  expect(lock.signal.aborted).toBe(true);
  expect(lost).toHaveBeenCalled();
});`;

let project: PackageProject;

beforeAll(async () => {
  const compilerOptions = { module: 'nodenext', target: 'es2023', isolatedModules: true, rootDir: '.' };
  const files = {
    'vitest.spec.ts': EXAMPLE,
    'jest.spec.ts': JEST_SPEC,
    'tsconfig.json': JSON.stringify({ compilerOptions }),
  };
  project = await PackageProject.create({ files });
}, INSTALL_TIMEOUT_MS);

afterAll(() => project?.[Symbol.asyncDispose]());

describe('the installed @latchkey/sdk/testing', () => {
  it("runs the manual's example under Vitest, as an ES module", async () => {
    const { stdout } = await project.run('vitest', [
      'run',
      '--testTimeout=60000',
      '--hookTimeout=60000',
      'vitest.spec',
    ]);
    expect(stdout).toMatch(/Tests +1 passed/);
  });

  it('runs it under Jest, as CommonJS, and leaves nothing running', async () => {
    const { stderr } = await project.run('jest', [
      '--preset',
      'ts-jest',
      '--runInBand',
      '--testTimeout=60000',
      'jest.spec',
    ]);
    expect(stderr).toMatch(/Tests: +2 passed/);
  });

  it("is not loaded by the main entry, and leaves out the server's class-validator", async () => {
    const program = `
      const isLoaded = (text) => Object.keys(require.cache).some((file) => require('fs').readFileSync(file, 'utf8').includes(text));
      require('@latchkey/sdk');
      const before = isLoaded('function createNodeService');
      require('@latchkey/sdk/testing');
      console.log(before, isLoaded('function createNodeService'), isLoaded('classValidatorMetadataStorage'));`;
    expect((await project.run('node', ['--eval', program])).stdout).toBe('false true false\n');
  });
});
