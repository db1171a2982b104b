import type { Latchkey } from '@latchkey/sdk';
import type { Tally } from './tally.js';

export const TIMED_KINDS: readonly string[] = ['resumed timed lock', 'expired timed lock', 'cron retry'];

const WAIT_MS = 30_000;
const SHORT_TTL_MS = 3_000;
const ATTEMPTS = 3;

/** Work of the long-lived client that ends or repeats by a timer. It never ends. */
export function workWithTimers(client: Latchkey, tally: Tally): Promise<unknown> {
  return Promise.all([
    tally.repeat('resumed timed lock', 2_000, (round) => releaseById(client, `timed/${round}`, tally)),
    tally.repeat('expired timed lock', 5_000, () => outwaitHold(client, tally)),
    scheduleFailingJob(client, tally),
  ]);
}

async function releaseById(client: Latchkey, name: string, tally: Tally): Promise<void> {
  const lock = client.timedLock(name, { ttlMs: WAIT_MS });
  const startMs = performance.now();
  const { id, fencingToken } = await lock.acquire({ waitMs: WAIT_MS });
  const resumed = await lock.resume(id);
  const mayHaveExpired = performance.now() - startMs >= WAIT_MS;
  tally.check(resumed?.fencingToken === fencingToken || mayHaveExpired, `${name} could not be resumed within its TTL`);
  if (resumed === null) throw new Error(`${name} has expired`);
  await resumed.extend({ ttlMs: 2 * WAIT_MS });
  await resumed.release();
  tally.check((await lock.resume(id)) === null, `${name} was resumed after its release`);
}

async function outwaitHold(client: Latchkey, tally: Tally): Promise<void> {
  const startMs = performance.now();
  const hold = await client.timedLock('timed', { ttlMs: SHORT_TTL_MS }).acquire({ waitMs: WAIT_MS });
  await using next = await client.lock('timed').acquire({ waitMs: WAIT_MS });
  tally.check(performance.now() - startMs >= SHORT_TTL_MS, 'a timed lock passed on before its TTL');
  tally.check(hold.signal.aborted, 'a timed lock passed on before its signal aborted');
  tally.check(next.fencingToken > hold.fencingToken, `token ${next.fencingToken} followed ${hold.fencingToken}`);
}

/** Each fire time throws until its last attempt. */
function scheduleFailingJob(client: Latchkey, tally: Tally): Promise<unknown> {
  let last = { fireMs: 0, saved: 0 };
  return client.cron(
    'soak-retry',
    '@every 20s',
    async ({ fireTime, checkpoint, save }) => {
      const [fireMs, calls] = [fireTime.getTime(), Number(checkpoint ?? 0)];
      tally.check(fireMs >= last.fireMs, `the fire time ${fireMs} ran after ${last.fireMs}`);
      tally.check(fireMs > last.fireMs || calls >= last.saved, `a retry of ${fireMs} lost its checkpoint`);
      await save(calls + 1);
      last = { fireMs, saved: calls + 1 };
      if (last.saved < ATTEMPTS) throw new Error('a planned failure');
      tally.succeeded('cron retry');
    },
    { catchUp: 'all', retry: { attempts: ATTEMPTS, backoffMs: 1_000 } },
  );
}
