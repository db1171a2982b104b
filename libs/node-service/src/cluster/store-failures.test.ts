import { expect, it } from 'vitest';
import { logIndex } from '@latchkey/raft';
import { NodeEvents } from './node-events.js';
import { StoreFailures } from './store-failures.js';

const ignore = (): void => undefined;

it('reports a failed write for a while, and a failed checkpoint until one is saved', () => {
  let nowMs = 0;
  const events = new NodeEvents({
    trace: ignore,
    debug: ignore,
    info: ignore,
    warn: ignore,
    error: ignore,
    fatal: ignore,
  });
  const failures = new StoreFailures(events, { nowMs: () => nowMs });
  events.storeFailed({ operation: 'log', summary: 'full' });
  events.storeFailed({ operation: 'checkpoint', summary: 'locked' });
  expect(failures.problems().join()).toMatch(/a write to its store failed.*locked/);
  nowMs = 60_000;
  expect(failures.problems()).toEqual([expect.stringContaining('locked')]);
  events.checkpointed({ index: logIndex(1), durationMs: 1 });
  expect(failures.problems()).toEqual([]);
});
