import { AsyncLocalStorage } from 'node:async_hooks';
import { PassThrough } from 'node:stream';
import { setImmediate as endOfTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { GatheredRequests } from './gathered-requests.js';

/** How many requests of each turn start at once. All must have started, in order, when their turn ends. */
async function startedAtOnce(countsByTurn: readonly number[]): Promise<number[]> {
  const gathered = new GatheredRequests();
  const connections = Array.from({ length: Math.max(...countsByTurn) }, () => new PassThrough());
  const counts: number[] = [];
  for (const count of countsByTurn) {
    const senders = connections.slice(0, count);
    const started: number[] = [];
    for (const [at, connection] of senders.entries()) gathered.add(connection, () => started.push(at));
    counts.push(started.length);
    await endOfTurn();
    expect(started).toEqual([...senders.keys()]);
  }
  return counts;
}

describe('gathered requests', () => {
  it('keep the context that an APM agent has given each', async () => {
    const [gathered, connection, storage] = [new GatheredRequests(), new PassThrough(), new AsyncLocalStorage()];
    const seen: unknown[] = [];
    for (const id of [1, 2, 3, 4]) storage.run(id, () => gathered.add(connection, () => seen.push(storage.getStore())));
    await endOfTurn();
    storage.disable();
    expect(seen).toEqual([1, 2, 3, 4]);
  });

  it('start at once while they come one by one', async () => {
    expect(await startedAtOnce([1, 1, 0, 1])).toEqual([1, 1, 0, 1]);
  });

  it('start at once on new connections, and otherwise together until the load ends', async () => {
    expect(await startedAtOnce([5, 5, 5, 0, 2, 1, 1])).toEqual([5, 1, 0, 0, 0, 0, 1]);
  });
});
