import { connect, type Latchkey } from '@latchkey/sdk';
import { rest, type Tally } from './tally.js';
import { workWithTimers } from './timed-work.js';

const KEYS = 50;
const PADDING = 'x'.repeat(200);
const WAIT_MS = 30_000;
const ONCE_FOR_MS = 20_000;
const SAVE_MS = 8_000;
const HOLD_MS = 20;
/** One hold follows another, so that a fault which costs a lock is counted. */
const LONG_HOLD_MS = 15_000;

/** What every client process does for as long as it lives. */
export async function joinServices(client: Latchkey, tally: Tally): Promise<() => Promise<unknown>> {
  const saved = new Map<string, number>();
  const group = await client.partitions('soak', { count: 6, settleMs: 1_000 }).join(async (partition) => {
    const { name, signal } = partition;
    let page = Number(partition.checkpoint ?? 0);
    tally.check(signal.aborted || page >= (saved.get(name) ?? 0), `partition ${name} went back to checkpoint ${page}`);
    tally.succeeded('partition start');
    while (!signal.aborted) {
      try {
        await partition.save(page + 1);
        saved.set(name, (page += 1));
        tally.succeeded('checkpoint');
      } catch (error) {
        if (!signal.aborted) tally.failed('checkpoint', error);
      }
      await rest(SAVE_MS, signal);
    }
  });
  const fired = new Set<number>();
  const job = await client.cron('soak', '*/5 * * * * *', ({ fireTime }) => {
    tally.check(!fired.has(fireTime.getTime()), `the cron job ran twice for ${fireTime.toISOString()}`);
    fired.clear();
    fired.add(fireTime.getTime());
    tally.succeeded('cron');
  });
  let applied: string | undefined;
  await client.config('soak').live('', {
    apply: (value) => {
      if (applied !== undefined && applied !== JSON.stringify(value)) tally.succeeded('live change');
      applied = JSON.stringify(value);
    },
  });
  return () => Promise.all([group.leave(), job.stop()]);
}

/** The paced work of the long-lived client. It never ends, and its live data is bounded. */
export function workForever(client: Latchkey, endpoints: readonly string[], tally: Tally): Promise<unknown> {
  const contend = contender(client, tally);
  return Promise.all([
    workWithTimers(client, tally),
    tally.repeat('new lock', 500, (round) => client.lock(`new/${round}`).run(() => undefined, { waitMs: WAIT_MS })),
    tally.repeat('contended lock', 3_000, () => Promise.all([contend(), contend()])),
    tally.repeat('put and get', 700, async (round) => {
      const key = `keys/${round % KEYS}`;
      const { revision } = await client.kv.put(key, `${round} ${PADDING}`);
      const entry = await client.kv.get(key);
      // A delete may have come in between.
      tally.check(entry === null || entry.modRevision >= revision, `a read of ${key} missed revision ${revision}`);
    }),
    tally.repeat('counter', 250, counter(client, tally)),
    tally.repeat('long hold', LONG_HOLD_MS, () =>
      client.lock('long').run(({ signal }) => rest(LONG_HOLD_MS, signal).then(() => signal.throwIfAborted())),
    ),
    tally.repeat('delete', 3_000, (round) => client.kv.delete(`keys/${round % KEYS}`)),
    tally.repeat('lease', 2_000, async (round) => {
      const lease = await client.lease({ ttlMs: 10_000 });
      try {
        await client.kv.put(`leased/${round}`, PADDING, { lease: lease.id });
      } finally {
        await lease.revoke();
      }
    }),
    tally.repeat('run once', 4_000, (round) => runTwice(client, `soak/${round}`, tally)),
    tally.repeat('election', 5_000, (round) => lead(client, round)),
    tally.repeat('short watch', 2_000, async () => {
      const watch = client.kv.watch('watched', { signal: AbortSignal.timeout(WAIT_MS) });
      try {
        await watch.opened;
        await client.kv.put('watched', PADDING);
        if ((await watch.next()).done === true) throw new Error('the watch ended without its event');
      } finally {
        await watch.return();
      }
    }),
    tally.repeat('lasting watch', 1_000, async () => {
      let last = 0;
      for await (const { revision } of client.kv.watch({ prefix: 'keys/' })) {
        tally.check(revision > last, `a watch delivered revision ${revision} after ${last}`);
        last = revision;
        tally.succeeded('watch event');
      }
      throw new Error('the watch ended');
    }),
    tally.repeat('short client', 15_000, async () => {
      await using guest = await connect({ endpoints });
      await guest.kv.watch({ prefix: 'keys/' }).opened;
      await contender(guest, tally)();
    }),
  ]);
}

/** Reads a key before it writes it again, so that a fault between two rounds cannot hide the loss of a write. */
function counter(client: Latchkey, tally: Tally): (round: number) => Promise<void> {
  let acknowledged = 0;
  return async (round) => {
    const found = (await client.kv.get('counter'))?.modRevision ?? 0;
    tally.check(found >= acknowledged, `the counter is at revision ${found}, but ${acknowledged} was acknowledged`);
    const { revision } = await client.kv.put('counter', String(round));
    tally.check(revision > found, `a write got revision ${revision} after ${found}`);
    acknowledged = revision;
  };
}

/** Holds the lock that all clients want, for a moment. */
export function contender(client: Latchkey, tally: Tally): () => Promise<void> {
  let highest = 0;
  return async () => {
    const before = highest;
    await using lock = await client.lock('contended').acquire({ waitMs: WAIT_MS });
    tally.check(lock.fencingToken > before, `fencing token ${lock.fencingToken} was granted after ${before}`);
    highest = Math.max(highest, lock.fencingToken);
    await rest(HOLD_MS);
  };
}

export async function lead(client: Latchkey, round: number): Promise<void> {
  await using leadership = await client.election('soak').campaign({ round }, { signal: AbortSignal.timeout(WAIT_MS) });
  await leadership.proclaim({ round, isReady: true });
}

async function runTwice(client: Latchkey, name: string, tally: Tally): Promise<void> {
  const startMs = performance.now();
  let runs = 0;
  const run = (): Promise<unknown> => client.runOnce(name, () => (runs += 1), { forMs: ONCE_FOR_MS });
  await run();
  await run();
  const mayHaveExpired = performance.now() - startMs > ONCE_FOR_MS / 2;
  tally.check(runs === 1 || mayHaveExpired, `${name} ran ${runs} times`);
}
