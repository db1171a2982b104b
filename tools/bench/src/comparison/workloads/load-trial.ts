import { BULK_INSERT_KEYS, type Client, type KeyValueClient } from '../../peers/system.js';
import { summarize } from '../../../../../test/support/measuring/statistics.js';
import type { KeySpace } from '../bench-data.js';
import { CpuMeter } from '../cpu-meter.js';
import { samplesOf } from '../quantity.js';
import type { LoadOperation } from '../workload-names.js';
import type { Trial, WorkloadContext } from '../workload.js';

const FILL_BATCHES_IN_FLIGHT = 8;
const CHECKED_KEYS = 200;

/** Makes one call. Positions count up across callers and turns, so that concurrent calls use different keys. */
export type Caller = (position: number) => Promise<unknown>;

/** Each caller keeps one call in flight. Closing the trial checks a sample of the written values. */
export function loadTrial(context: WorkloadContext, title: string, callers: readonly Caller[]): Required<Trial> {
  let position = 0;
  return {
    turn: async (durationMs) => {
      const latenciesMs: number[] = [];
      const meter = await CpuMeter.start(context.cluster);
      const startMs = performance.now();
      const repeat = async (call: Caller): Promise<void> => {
        for (let sentMs = performance.now(); sentMs < startMs + durationMs; sentMs = performance.now()) {
          await call(position++);
          latenciesMs.push(performance.now() - sentMs);
        }
      };
      await Promise.all(callers.map(repeat));
      const seconds = (performance.now() - startMs) / 1000;
      const { serverSeconds, clientSeconds } = await meter.stop();
      const { count, p50, p99 } = summarize(latenciesMs);
      return samplesOf(title, {
        perSecond: count / seconds,
        p50Ms: p50,
        p99Ms: p99,
        serverCpuMicros: (serverSeconds * 1e6) / count,
        clientCpuMicros: (clientSeconds * 1e6) / count,
      });
    },
    close: () => checkSome(context),
  };
}

/** Creates the keys or locks that the operation uses. */
export function prepare({ client, keys }: WorkloadContext, operation: LoadOperation): Promise<void> {
  if (operation !== 'lock and unlock') return fill({ client, keys });
  return client.prepareLocks(Array.from({ length: keys.count }, (_, position) => lockAt(keys, position)));
}

export function callerOf(client: Client, keys: KeySpace, operation: LoadOperation): Caller {
  if (operation !== 'lock and unlock') return keyValueCaller(client, keys, operation);
  return async (position) => (await client.acquire(lockAt(keys, position))).release();
}

export function keyValueCaller(client: KeyValueClient, keys: KeySpace, operation: 'put' | 'get'): Caller {
  if (operation === 'get') return async (position) => keys.check(position, await client.get(keys.keyAt(position)));
  return () => {
    const { key, value } = keys.next();
    return client.put(key, value);
  };
}

/** Writes every key of the space that has never been written. */
export async function fill({ client, keys }: Pick<WorkloadContext, 'client' | 'keys'>): Promise<void> {
  const worker = async (): Promise<void> => {
    while (keys.filled < keys.count) {
      const batch = Array.from({ length: Math.min(BULK_INSERT_KEYS, keys.count - keys.filled) }, () => keys.next());
      await (client.insertAll?.(batch) ?? Promise.all(batch.map(({ key, value }) => client.insert(key, value))));
    }
  };
  await Promise.all(Array.from({ length: FILL_BATCHES_IN_FLIGHT }, worker));
}

const lockAt = (keys: KeySpace, position: number): string => `locks-${keys.keyAt(position)}`;

function checkSome({ client, keys }: WorkloadContext): Promise<unknown> {
  const check = keyValueCaller(client, keys, 'get');
  const length = Math.min(CHECKED_KEYS, keys.filled);
  return Promise.all(Array.from({ length }, (_, index) => check(Math.floor((index * keys.filled) / length))));
}
