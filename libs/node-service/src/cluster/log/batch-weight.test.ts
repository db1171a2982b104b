import { MAX_REQUESTS_PER_FRAME } from '@latchkey/contracts';
import { encodeCommandBatch, leaseId, type Command } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { endOfBatch } from './batch-weight.js';

const MAX_ENTRY_BYTES = 1_536 * 1024;
const lease = leaseId('0000000000000001');
const text = (length: number): string => 'x'.repeat(length);
const labels = Array.from({ length: 16 }, () => [text(64), text(128)] as const);
const report = { path: text(256), isLayered: false, revision: 1, rejectedRevision: 2, reason: text(512) };
const change = { prefix: text(512), writes: [], author: '', comment: '', lock: null, basis: null, requestHash: '' };

it.each<Command>([
  { type: 'instanceRegister', leaseId: lease, instance: { name: 'a', host: 'b', pid: 1, version: '1', labels } },
  { type: 'readerReport', leaseId: lease, readerId: 1, report: { ...report, prefixes: labels.map(() => text(256)) } },
  { type: 'rolloutStart', ...change, plan: { stages: [], bakeMs: 0, timeoutMs: 1, labels } },
  { type: 'rolloutEnd', prefix: text(512), id: 1, promotes: false, comment: text(1_024) },
])('cuts a full frame of $type into entries that the log accepts', (command) => {
  const writes = Array.from({ length: MAX_REQUESTS_PER_FRAME }, () => ({ command }));
  const commands = writes.slice(0, endOfBatch(writes, 0)).map(() => command);
  expect(encodeCommandBatch({ origin: { type: 'none' }, commands }, 6).length).toBeLessThan(MAX_ENTRY_BYTES);
});
