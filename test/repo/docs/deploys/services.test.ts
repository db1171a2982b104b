import { expect, it } from 'vitest';
import { readDocuments } from '../documents.js';
import { findServices, NOT_DEPLOYED, SERVICES, STOP_LINE, WITHOUT_STEP } from './services.js';

it('knows where each service of the manual does its work', () => {
  const known = [...Object.keys(SERVICES), ...NOT_DEPLOYED, 'examples/python'];
  const unknown = findServices().filter(({ name }) => !known.includes(name) && !WITHOUT_STEP.test(name));
  expect(
    unknown.map(({ name }) => name),
    'add the example to services.ts',
  ).toEqual([]);
});

it('stops each client of the manual with the same line', () => {
  const lines = readDocuments(/^(README|docs\/.*)\.md$/).flatMap(
    ({ text }) => text.match(/^.*\bprocess\.on(ce)?\((name|signal|'SIG).*/gm) ?? [],
  );
  expect(new Set(lines.map((line) => line.trim()))).toEqual(
    new Set([
      STOP_LINE,
      STOP_LINE.replace('latchkey.shutdown', 'server.close'),
      // Next.js gives no way to close its HTTP server.
      'process.on(name, () => latchkey.shutdown().then(() => process.exit()));',
    ]),
  );
});
