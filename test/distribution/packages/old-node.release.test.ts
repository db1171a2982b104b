import { spawnSync } from 'node:child_process';
import { beforeAll, expect, it } from 'vitest';
import { readSource, ROOT } from '../../repo/rules/source-files.js';
import { builtFile } from '../../support/launcher/built-file.js';
import { buildSdkPackage } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS } from '../../support/package-project.js';

type Manifest = { readonly engines: { readonly node: string }; readonly exports: object };

const { engines, exports } = JSON.parse(readSource('package.json')) as Manifest;
const OLDEST = Number(engines.node.replace('>=', ''));
const PROBLEM = `Latchkey needs Node ${OLDEST} or newer, but this is ${process.version}\n`;
const ENTRY_POINTS = Object.keys(exports)
  .filter((path) => !path.endsWith('.json'))
  .map((path) => path.replace('.', 'latchkey'));

/** Runs a Node that reports the last version that is too old. */
function onOldNode(...args: string[]): { status: number | null; stdout: string; stderr: string } {
  const pretend = `Object.defineProperty(process.versions, 'node', { value: '${OLDEST - 1}.9.0' })`;
  const flags = ['--import', `data:text/javascript,${pretend}`];
  return spawnSync(process.execPath, [...flags, ...args], { cwd: ROOT, encoding: 'utf8', timeout: 20_000 });
}

beforeAll(async () => {
  await buildSdkPackage();
}, INSTALL_TIMEOUT_MS);

it.each(['--version', 'node'])('`latchkey %s` names the Node that it needs, in one line', (argument) => {
  expect(onOldNode('apps/cli/bin/latchkey.mjs', argument)).toMatchObject({ status: 1, stdout: '', stderr: PROBLEM });
});

it('a node names it before it reads its settings', () => {
  const { status, stderr } = onOldNode(builtFile('server/bundle/main.js'));
  expect([status, stderr]).toEqual([1, expect.stringContaining(`\nError: ${PROBLEM}`)]);
});

it.each(ENTRY_POINTS)('an import of %s rejects with it', (entry) => {
  const script = `import('${entry}').catch(({ message }) => console.log(message))`;
  expect(onOldNode('--eval', script).stdout).toBe(PROBLEM);
});

it('`require` of the SDK throws it', () => {
  const script = `try { require('latchkey/sdk') } catch ({ message }) { console.log(message) }`;
  expect(onOldNode('--eval', script).stdout).toBe(PROBLEM);
});
