// @module-tag posix
import { expect, it } from 'vitest';
import { REQUESTS_WAIT_MS } from '../../../../apps/sdk/src/nest/application/graceful-shutdown.js';
import { DEFAULT_SHUTDOWN_TIMEOUT_MS } from '../../../../apps/sdk/src/shutdown/client-shutdown.js';
import { codeBlocks, readDocuments } from '../documents.js';
import { findServices, LOCKS, NOT_DEPLOYED, REQUESTS, SERVICES, STOP_LINE, WITHOUT_STEP } from './services.js';

it('knows where each service of the manual does its work', () => {
  const known = [...Object.keys(SERVICES), ...NOT_DEPLOYED, 'examples/python'];
  const unknown = findServices().filter(({ name }) => !known.includes(name) && !WITHOUT_STEP.test(name));
  expect(
    unknown.map(({ name }) => name),
    'add the example to services.ts',
  ).toEqual([]);
});

it.each([
  ['waits for a lock', /\.lock\((?!.*tryAcquire)|@Locked\(/, LOCKS],
  ['takes requests', /createServer\(|@(Get|Post)\(/, REQUESTS],
])('knows each service of the manual that %s', (_, pattern, known) => {
  const found = findServices().filter(({ name, code }) => pattern.test(code) && !NOT_DEPLOYED.includes(name));
  const names = found.map(({ name }) => name).filter((name) => name !== 'examples/python');
  expect(names).toContain('docs/guide/shutdown.md server');
  expect(Object.keys(known), 'add the example to services.ts').toEqual(expect.arrayContaining(names));
});

it('calls shutdown() at the signal only in a program without a server', () => {
  const blocks = readDocuments(/^(README|docs\/.*)\.md$/).flatMap((page) => codeBlocks(page, /^[jt]s$/));
  const stopAtOnce = blocks.filter(({ text }) => text.includes(STOP_LINE));
  expect(stopAtOnce.length).toBeGreaterThan(10);
  expect(stopAtOnce.filter(({ text }) => text.includes('.listen(')).map(({ path }) => path)).toEqual([]);
});

it('handles both signals, however often they come', () => {
  const lines = readDocuments(/^(README|docs\/.*)\.md$/).flatMap(
    ({ text }) => text.match(/^.*(\n *)?\bprocess\.on(ce)?\((name|signal|'SIG)/gm) ?? [],
  );
  expect(new Set(lines.map((line) => line.trim().replace(/\s+/g, ' ')))).toEqual(
    new Set(["for (const name of ['SIGINT', 'SIGTERM']) process.on(name"]),
  );
});

const MAIN_FILES = readDocuments(/^examples\/.*\/main\.ts$/);
const CODE = [
  ...readDocuments(/^(README|apps\/sdk\/README|(docs|examples)\/.*)\.md$/).flatMap((page) =>
    codeBlocks(page, /^[jt]s$/),
  ),
  ...readDocuments(/^examples\/.*\.ts$/),
];

// examples/commonjs-nest compiles it as CommonJS, and examples/nest-orders as an ES module.
it('has one main.ts for Nest, in every page and example', () => {
  const mains = CODE.filter(
    (code) =>
      code.text.includes('NestFactory.create(') || /\bmain\.ts\b/.test('info' in code ? String(code.info) : code.path),
  );
  expect(mains.map(({ path }) => path)).toEqual(
    expect.arrayContaining(['docs/guide/nest/setup.md', 'examples/commonjs-nest/src/main.ts']),
  );
  for (const { path, text } of mains) expect(text, path).toBe(MAIN_FILES[0]?.text);
  expect(CODE.filter(({ text }) => text.includes('enableShutdownHooks')).map(({ path }) => path)).toEqual([]);
  const advice = readDocuments(/\.md$/).filter(({ text }) =>
    /(?<!not )\bcall\s+`(app\.)?enableShutdownHooks/i.test(text),
  );
  expect(advice.map(({ path }) => path).filter((path) => path !== 'CHANGELOG.md')).toEqual([]);
});

it("leaves each server's shutdown time to end within the usual grace period", () => {
  const [graceMs, closeMs] = [30_000, 2_000];
  const waits = CODE.flatMap(({ text }) => [...text.matchAll(/closeAllConnections\(\), ([\d_]+)/g)]).map(
    ([, digits = '']) => Number(digits.replaceAll('_', '')),
  );
  expect(waits.length).toBeGreaterThan(1);
  expect(Math.max(...waits, REQUESTS_WAIT_MS) + DEFAULT_SHUTDOWN_TIMEOUT_MS + closeMs).toBeLessThan(graceMs);
});
