import { MAX_TXN_OPERATIONS, MAX_VALUE_BYTES } from '@latchkey/contracts';
import { expect, it, vi } from 'vitest';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import { CORES } from '../client-internals.js';
import type { HeldEntry } from '../locks/held-entry.js';
import type { RequestPort } from '../requests/request-port.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import { CheckpointWriter, MAX_CHECKPOINT_BYTES } from './checkpoint-writer.js';
import { jsonOf, keyOfEntry, putJson } from './records.js';

const LEASE = '00000000000000aa';

/** An entry whose holder has heard of no loss, unless `signal` says so. */
const entryOf = (name: string, fencingToken: number, id = LEASE, signal = new AbortController().signal): HeldEntry =>
  ({ fencingToken, signal, parts: { name, lease: { id } } }) as HeldEntry;

const outcomeOf = (save: Promise<void>): Promise<unknown> =>
  save.then(
    () => 'saved',
    (error: unknown) => Object(error).code ?? error,
  );

/** A writer on a cluster, for the holder of the lock `job`. */
async function start() {
  const client = await (await startVirtualCluster()).connect();
  const requests = CORES.get(client)?.requests as RequestPort;
  const lock = await client.lock('job').acquire();
  const [queued] = (await client.kv.range({ prefix: 'locks/job/' })).entries;
  const held = (token = lock.fencingToken, signal?: AbortSignal): HeldEntry =>
    entryOf('job', token, queued?.key.slice(-16), signal);
  const send = requests.call.bind(requests);
  const call = vi.fn(send);
  const writer = new CheckpointWriter({ call });
  const save = (entry: HeldEntry, key: string, value: unknown): Promise<unknown> =>
    outcomeOf(writer.save(entry, key, value));
  const stored = async (key: string): Promise<unknown> => jsonOf(await client.kv.get(key));
  return { client, lock, held, call, send, save, stored };
}

it('stores for each entry of a transaction only while the cluster has its hold', async () => {
  const { client, lock, held, call, save, stored } = await start();
  const saves = [
    save(held(lock.fencingToken - 1), 'former', 1),
    save(held(), 'present', 2),
    save(entryOf('job', 0), 'none', 3),
  ];
  expect([await Promise.all(saves), call.mock.calls.length]).toEqual([['LOCK_NOT_HELD', 'saved', 'LOCK_NOT_HELD'], 1]);
  await lock.release();
  await client.lock('job').acquire();
  expect(await save(held(), 'present', 4)).toBe('LOCK_NOT_HELD');
  expect(await Promise.all(['former', 'present', 'none'].map(stored))).toEqual([null, 2, null]);
});

it('sends one transaction at a time, and then the latest of the saves that have waited', async () => {
  const { held, call, send, save, stored } = await start();
  const [entry, lost] = [held(), new AbortController()];
  let waiting: Promise<unknown>[] = [];
  call.mockImplementationOnce(async (...request) => {
    waiting = [save(entry, 'key', 2), save(held(undefined, lost.signal), 'lost', 1), save(entry, 'key', 3)];
    await microtasksDone();
    lost.abort('aborted');
    return send(...request);
  });
  expect([await save(entry, 'key', 1), await Promise.all(waiting)]).toEqual(['saved', ['saved', 'aborted', 'saved']]);
  expect(await save(held(undefined, lost.signal), 'lost', 2)).toBe('aborted');
  expect([await stored('key'), await stored('lost'), call.mock.calls.length]).toEqual([3, null, 2]);
});

it('lets no failed transaction overtake a later one', async () => {
  const { held, call, save } = await start();
  call.mockRejectedValueOnce('timed out').mockRejectedValueOnce('timed out');
  const outcomes: unknown[] = [];
  for (const value of [1, 2, 3, 4]) outcomes.push(await save(held(), 'key', value));
  expect(outcomes).toEqual(['timed out', 'timed out', 'saved', 'saved']);
  expect(call.mock.calls.map(([, options]) => options?.afterAllEarlier)).toEqual([false, true, true, false]);
});

it.each([
  [MAX_TXN_OPERATIONS - 2, ''],
  [MAX_VALUE_BYTES / MAX_CHECKPOINT_BYTES, 'x'.repeat(MAX_CHECKPOINT_BYTES - 2)],
])('fits %i saves into a transaction, and no more', async (count, value) => {
  const { held, call, save } = await start();
  const outcomes = await Promise.all(Array.from({ length: count + 1 }, (_, at) => save(held(), `key/${at}`, value)));
  expect(new Set(outcomes)).toEqual(new Set(['saved']));
  expect(call.mock.calls.map(([request]) => request.op === 'txn' && request.success.length)).toEqual([count, 1]);
});

it('refuses a checkpoint above the limit', async () => {
  const saving = new CheckpointWriter({} as RequestPort).save(
    entryOf('job', 1),
    'key',
    'x'.repeat(MAX_CHECKPOINT_BYTES - 1),
  );
  await expect(saving).rejects.toMatchObject({ code: 'TOO_LARGE', details: { field: 'checkpoint' } });
});

it('tells the entries of one session apart, and takes a foreign record for none', () => {
  const { parts } = entryOf('job', 1);
  const keys = [{}, { caller: 'c1' }].map((kind) => keyOfEntry({ parts: { ...parts, kind } } as HeldEntry));
  expect(keys).toEqual([`locks/job/${LEASE}`, `locks/job/${LEASE}.c1`]);
  const records = [undefined, { value: Buffer.from('text') }, putJson('key', [1]) as { value: Uint8Array }];
  expect(records.map(jsonOf)).toEqual([null, null, [1]]);
});
