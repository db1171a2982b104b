import { eachInSteps, type Steps } from '@latchkey/scheduler';
import type { LeaseId, StateReader } from '@latchkey/state-machine';

/** The tokens, each once, under which the lease holds no lock and leads no election. */
export function* lostTokens(
  reader: Pick<StateReader, 'leaseKeys' | 'queueKeyDetails' | 'queueEntry'>,
  leaseId: LeaseId,
  tokens: readonly number[],
): Steps<number[]> {
  const lost = new Set(tokens);
  yield* eachInSteps([...(reader.leaseKeys(leaseId) ?? [])], (key) => {
    const details = reader.queueKeyDetails(key);
    if (details === null || !lost.has(details.fencingToken)) return;
    if (details.holdId === leaseId) return void lost.delete(details.fencingToken);
    const space = key.startsWith('locks/') ? 'locks' : 'elections';
    const name = key.slice(space.length + 1, key.lastIndexOf('/'));
    const entry = reader.queueEntry(space, name, leaseId, details.caller);
    // A waiter has a token too, and a lease can stand in one queue by two spellings of its key.
    if (entry?.holding === true && entry.record.key === key) lost.delete(details.fencingToken);
  });
  return [...lost];
}
