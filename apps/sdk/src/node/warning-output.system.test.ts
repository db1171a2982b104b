import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { warningOutput } from './warning-output.js';

const CODE = 'LATCHKEY_STALLED';
const SCRIPT = `process.emitWarning('text', { type: 'LatchkeyWarning', code: '${CODE}' })`;
const FLAGS = [
  '--no-warnings',
  '--no_warnings',
  '--no-warnings=ExperimentalWarning',
  '--no-deprecation',
  `--disable-warning=${CODE} --disable-warning=DEP0040`,
  '--disable-warning LatchkeyWarning',
  '--disable-warning=ExperimentalWarning',
  '--redirect-warnings=my_log',
];
type Case = [string[], Record<string, string>];

it.each<Case>([
  [[], {}],
  ...FLAGS.map((flags): Case => [flags.split(' '), {}]),
  ...FLAGS.map((flags): Case => [[], { NODE_OPTIONS: flags }]),
  [[], { NODE_NO_WARNINGS: '1' }],
  [[], { NODE_NO_WARNINGS: '0' }],
  [[], { NODE_REDIRECT_WARNINGS: 'log' }],
  [[], { NODE_OPTIONS: '--redirect-warnings="a --no-warnings"' }],
  [['--warnings'], { NODE_OPTIONS: '--no-warnings' }],
])('sends a warning where Node does, with %j and %j', (execArgv, env) => {
  const cwd = mkdtempSync(join(tmpdir(), 'latchkey-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const { stderr, status } = spawnSync(process.execPath, [...execArgv, '--eval', SCRIPT], { cwd, env });
  expect(status).toBe(0);
  const used = stderr.includes(CODE) ? 2 : (readdirSync(cwd)[0] ?? null);
  expect(warningOutput(CODE, { execArgv, env, listenerCount: () => 1 })).toBe(used);
});

it("sends it nowhere if the program has removed Node's listener", () => {
  expect(warningOutput(CODE, { execArgv: [], env: {}, listenerCount: () => 0 })).toBeNull();
});
