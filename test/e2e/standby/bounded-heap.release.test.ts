// @module-tag postgres
// @module-tag posix
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { connect, type Latchkey } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { MAX_ENDED_LEASES } from '../../../libs/state-machine/src/limits.js';
import { createDatabase } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { clientOf, PairProcess } from './pair.js';

const MIB = 2 ** 20;
const WORKERS = 64;
const TTL_MS = 10_000;
/** The soak takes and ends as many leases in an hour. */
const ROUNDS_PER_HOUR = 1_800;
const ROUNDS_PER_GUEST = 16;
/** The bound in docs/reference/memory.md. */
const MAX_FILLED_MIB = 32;
const MAX_LATER_MIB = 1;

/** Responds to a message with the bytes of live objects, without and with compiled code. */
const PROBE = `
  import v8 from 'node:v8';
  process.on('message', () => {
    gc();
    gc();
    const spaces = v8.getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name));
    process.send([spaces.reduce((sum, space) => sum + space.space_used_size, 0), process.memoryUsage().heapUsed]);
  });`;

async function heapOf({ program: { child } }: PairProcess): Promise<{ dataMib: number; allMib: number }> {
  child.send('measure');
  const [[data, all]] = (await once(child, 'message')) as [[number, number]];
  return { dataMib: data / MIB, allMib: all / MIB };
}

let nextName = 100_000;

async function repeat(count: number, work: (name: number) => Promise<unknown>): Promise<void> {
  const end = nextName + count;
  const worker = async (): Promise<void> => {
    while (nextName < end) await work(nextName++);
  };
  await Promise.all(Array.from({ length: WORKERS }, worker));
}

/** Adds one hold to the lock history, and one lease to the ended ones. */
async function timedHold(client: Latchkey, name: number): Promise<void> {
  await (await client.timedLock(`timed/${name}`, { ttlMs: TTL_MS }).acquire()).release();
}

/** Work like the soak's, on new names. It leaves no live data. */
async function round(client: Latchkey, guestUrl: string, name: number): Promise<void> {
  const key = `keys/${name}`;
  const watch = client.kv.watch(key);
  const [lease] = await Promise.all([client.lease({ ttlMs: TTL_MS }), watch.opened, timedHold(client, name)]);
  await client.kv.put(key, 'x'.repeat(200), { lease: lease.id });
  await Promise.all([client.kv.get(key), watch.next()]);
  await Promise.all([watch.return(), lease.revoke()]);
  await Promise.all([0, 0, 1, 2].map((each) => client.lock(`new/${name}/${each}`).run(() => undefined)));
  await using leadership = await client.election(`election/${name}`).campaign('a');
  await leadership.proclaim('b');
  if (name % ROUNDS_PER_GUEST !== 0) return;
  await using guest = await connect({ endpoints: [guestUrl] });
  await guest.kv.watch(key).opened;
}

it('stops growing the heap of the active process once its histories are full', async ({ annotate }) => {
  const database = await createDatabase();
  const settings = { LATCHKEY_HISTORY_REVISIONS: '1000', LATCHKEY_SNAPSHOT_ENTRIES: '100' };
  const nodeFlags = ['--expose-gc', '--import', `data:text/javascript,${encodeURIComponent(PROBE)}`];
  const logFile = join(scratchDirectory(), 'active.log');
  const active = await PairProcess.start(database, settings, { nodeFlags, ipc: true, logFile });
  const standby = await PairProcess.start(database, settings);
  const client = await clientOf(active);
  const afterHours = async (hours: number): ReturnType<typeof heapOf> => {
    await repeat(hours * ROUNDS_PER_HOUR, (name) => round(client, standby.url, name));
    // The lessor's queue keeps an ended lease until it would have been due, so a faster machine has more of them.
    await setTimeout(TTL_MS);
    // The same history and log at each reading.
    await repeat(2_000, () => client.kv.put('last', 'x'));
    for (let entry = 0; entry < 300; entry += 1) await client.kv.put('last', 'x');
    return heapOf(active);
  };

  const fresh = await heapOf(active);
  await repeat(MAX_ENDED_LEASES, (name) => timedHold(client, name));
  const full = await afterHours(1.25);
  const later = await afterHours(1);

  await annotate(JSON.stringify({ fresh, full, later }));
  expect(standby.takeovers).toBe(0);
  expect(later.allMib - fresh.allMib).toBeLessThan(MAX_FILLED_MIB);
  expect(later.dataMib - full.dataMib).toBeLessThan(MAX_LATER_MIB);
});
