import { nodeId, term } from '@latchkey/raft';
import { expect, it } from 'vitest';
import { PendingProposals } from './pending-proposals.js';

const TIMEOUT_MS = 10_000;
const LARGE_BYTES = 512_000;

it.each([
  { byteCount: LARGE_BYTES, transferMs: 0, endMs: 10_000 },
  { byteCount: LARGE_BYTES, transferMs: 17_000, endMs: 27_000 },
  { byteCount: LARGE_BYTES, transferMs: Infinity, endMs: 42_000 },
  { byteCount: 1_600, transferMs: Infinity, endMs: 10_100 },
])('gives up $byteCount bytes after $endMs ms if transfers last $transferMs ms', ({ byteCount, transferMs, endMs }) => {
  const pending = new PendingProposals(TIMEOUT_MS);
  const failures: unknown[] = [];
  let nowMs = 0;
  pending.add({
    sequence: 1,
    count: 1,
    envelope: new Uint8Array(byteCount),
    startedAtMs: 0,
    waitingSinceMs: 0,
    route: { leaderId: nodeId('n2'), term: term(1) },
    isForwarded: false,
    appendedIndex: 0,
    refusedInTerm: 0,
    settled: false,
    canWait: null,
    resolve: () => undefined,
    unknownAfterMs: Infinity,
    reject: (error) => failures.push([error, nowMs]),
  });
  for (; nowMs < 60_000; nowMs += 100) {
    if (nowMs <= transferMs) pending.transferring(nowMs);
    if (nowMs >= pending.nextDeadlineMs()) pending.expire(nowMs);
  }
  const message = expect.stringMatching(transferMs > endMs ? /crossing between nodes$/ : /within 10000 ms$/);
  expect(failures).toEqual([[expect.objectContaining({ code: 'OUTCOME_UNKNOWN', message }), endMs]]);
});
