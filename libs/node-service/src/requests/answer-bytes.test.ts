import { expect, it } from 'vitest';
import { answerBytes } from './answer-bytes.js';

it('counts the paths, layers and reasons of a configuration status', () => {
  const text = 'x'.repeat(500);
  const instance = { lease: '1', name: 'app', host: 'web', pid: 7, version: '', labels: {} };
  const reader = { ...instance, path: text, namespaces: [text], state: 'rejected', revision: 1, reason: text } as const;
  expect(answerBytes({ revision: 1, instances: [reader, reader] })).toBeGreaterThan(6 * text.length);
});
