import type { TestCluster } from '@latchkey/testing';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { Latchkey } from '../index.js';
import { whenAborted } from '../waiting/races.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

let cluster: TestCluster;
let client: Latchkey;
let rival: Latchkey;
let warnings: () => string[];
let finish: () => void;
let step: Promise<void>;

beforeEach(async () => {
  cluster = await startVirtualCluster();
  [client, rival] = [await cluster.connect(), await cluster.connect()];
  const emit = vi.spyOn(process, 'emitWarning').mockReturnValue().mockClear();
  warnings = () => emit.mock.calls.map(([message, options]) => `${Object(options).code} ${String(message)}`);
  step = new Promise((resolve) => (finish = resolve));
});

const pass = (ms = 100) => cluster.advanceTime(ms);

/** Lets time pass, and returns the result, the error's code, or `pending`. */
async function after(ms: number, call: Promise<unknown>): Promise<unknown> {
  return Promise.race([call.catch((error) => error.code ?? error), pass(ms).then(() => 'pending')]);
}

describe('shutdown()', () => {
  it('closes an idle client at once, after the response to a write in flight', async () => {
    await client.config('a').live('b');
    const [put, stopped] = [client.kv.put('k', 'v'), client.shutdown()];
    expect(await after(50, stopped)).toEqual({ unfinished: [] });
    expect(await put).toHaveProperty('revision');
    expect(await after(0, client.lock('a').acquire())).toBe('CLIENT_CLOSED');
  });

  it('aborts and names what still runs after 20 s, and a second call joins the first', async () => {
    const running = client.lock('slow').run(({ signal }) => whenAborted(signal));
    const kept = await client.lock('kept').acquire();
    void client.shutdown();
    const second = client.shutdown({ timeoutMs: 1 });
    expect(await after(19_900, running)).toBe('pending');
    expect(await after(200, second)).toEqual({ unfinished: ['slow', 'kept'] });
    expect(await after(0, running)).toBe('CLIENT_CLOSED');
    expect(await rival.lock('slow').tryAcquire()).not.toBeNull();
    expect([kept.signal.aborted, await rival.lock('kept').tryAcquire()]).toEqual([true, null]);
    await kept.release();
    expect(await rival.lock('kept').tryAcquire()).not.toBeNull();
    expect(warnings()).toEqual([expect.stringMatching(/^LATCHKEY_SHUTDOWN_TIMEOUT .*"slow", "kept"/)]);
  });

  it('is cut short by close()', async () => {
    const running = client.lock('short').run(({ signal }) => whenAborted(signal).then(() => 'partial'));
    const stopped = client.shutdown({ timeoutMs: Infinity });
    await pass();
    await Promise.all([client.close(), expect(running).rejects.toMatchObject({ hasRun: true, result: 'partial' })]);
    expect(await stopped).toEqual({ unfinished: [] });
  });

  it('rejects a waiter after 2 s, and takes it out of the queue', async () => {
    await rival.lock('busy').acquire();
    void client.lock('own').run(() => step);
    const waiting = client.lock('busy').acquire();
    await pass();
    void client.shutdown();
    expect(await after(1_900, waiting)).toBe('pending');
    expect(await after(200, waiting)).toBe('UNAVAILABLE');
    await pass();
    expect((await rival.lock('busy').inspect()).queue).toEqual([]);
  });

  it('names the lock of a call that it refuses, early or late', async () => {
    await rival.lock('busy').acquire();
    void client.lock('own').run(() => step);
    const early = client.lock('busy').acquire().catch(String);
    await pass();
    void client.shutdown();
    await pass(11_000);
    const late = client.lock('free').acquire().catch(String);
    await pass(2_100);
    expect(await early).toBe('UnavailableError: busy: the application is shutting down');
    expect(await late).toBe('UnavailableError: free: the application is shutting down');
  });

  it('admits new calls beside earlier work, but only in the first half of the timeout', async () => {
    await client.lock('own').acquire();
    void client.shutdown();
    await pass(9_000);
    expect(await client.lock('new').run(() => 'ran')).toBe('ran');
    await pass(1_100);
    expect(await after(2_100, client.lock('new').acquire())).toBe('UNAVAILABLE');
  });

  it('ends although each function starts the next', async () => {
    const start = (): void =>
      void client
        .lock('chain')
        .run(() => step.then(start))
        .catch(String);
    start();
    const stopped = client.shutdown();
    await pass(2_100);
    finish();
    expect(await after(100, stopped)).toEqual({ unfinished: [] });
  });

  it('waits for a function that has lost its lock', async () => {
    client
      .lock('lost')
      .run(() => step)
      .catch(String);
    await pass();
    await cluster.expireSession(client);
    const stopped = client.shutdown();
    expect(await after(5_000, stopped)).toBe('pending');
    finish();
    expect(await after(100, stopped)).toEqual({ unfinished: [] });
  });

  it('waits for an apply hook', async () => {
    await client.config('a').live<{ max?: number }>('', { apply: ({ max }) => (max ? step : undefined) });
    await rival.config('a').set('max', 1);
    await pass();
    const stopped = client.shutdown();
    expect(await after(5_000, stopped)).toBe('pending');
    finish();
    expect(await after(100, stopped)).toEqual({ unfinished: [] });
  });

  it('leaves a timed hold to its TTL', async () => {
    await client.timedLock('cart', { ttlMs: 60_000 }).acquire();
    expect(await after(100, client.shutdown())).toEqual({ unfinished: [] });
    expect(await rival.lock('cart').tryAcquire()).toBeNull();
  });

  it.each(['before', 'during', 'after'])('causes no error in an outage for work that was begun %s it', async (when) => {
    await cluster.partition(client);
    if (when === 'during') void client.shutdown();
    if (when === 'after') await after(5_000, client.shutdown());
    const work = vi.fn();
    const calls = [
      client.cron('job', '@hourly', work),
      client.partitions('group', { count: 1 }).join(work),
      client.election('leader').run(null, work),
    ];
    expect(await after(5_000, Promise.all([...calls, client.shutdown()]))).toHaveLength(4);
    expect(work).not.toHaveBeenCalled();
  });

  it.each([-1, NaN])('refuses a timeout of %d, and stays open', async (timeoutMs) => {
    await expect(client.shutdown({ timeoutMs })).rejects.toMatchObject({ field: 'timeoutMs' });
    expect(await client.lock('a').run(() => 1)).toBe(1);
  });
});

describe('close()', () => {
  it('returns after 20 s, and keeps the locks of the functions that still run, and no others', async () => {
    client
      .lock('orders/42')
      .run(() => step)
      .catch(String);
    await client.partitions('feeds', { count: 2, settleMs: 0 }).join(({ name }) => (name === '0' ? step : undefined));
    await pass(5_000);
    const feeds = await rival.partitions('feeds', { count: 2, settleMs: 0 }).join(() => undefined);
    const closed = client.close();
    expect(await after(19_900, closed)).toBe('pending');
    expect(await after(200, closed)).toBeUndefined();
    expect(warnings()).toEqual([
      expect.stringMatching(/^LATCHKEY_SHUTDOWN_TIMEOUT "orders\/42", "[^"]*feeds[^"]*0" did/),
    ]);
    expect([await rival.lock('orders/42').tryAcquire(), feeds.owned]).toEqual([null, ['1']]);
    expect(await after(0, client.lock('new').acquire())).toBe('CLIENT_CLOSED');
    finish();
    await pass(1_000);
    expect([await rival.lock('orders/42').tryAcquire(), feeds.owned.length]).toEqual([expect.anything(), 2]);
    expect(await rival.instances()).toHaveLength(1);
  });

  it('frees a hold from acquire() at once', async () => {
    await client.lock('held').acquire();
    await client.close();
    expect(await rival.lock('held').tryAcquire()).not.toBeNull();
  });

  it('of a test cluster does not warn', async () => {
    client
      .lock('quiet')
      .run(() => step)
      .catch(String);
    await pass();
    await cluster.close();
    expect(warnings()).toEqual([]);
  });
});

describe('election.run()', () => {
  it('resigns, and passes on the result or the error', async () => {
    const election = client.election('e');
    expect(await election.run('me', async () => (await election.leader())?.value)).toBe('me');
    await expect(election.run('me', () => Promise.reject(new Error('own')))).rejects.toThrow('own');
    await election.run('me', (leadership) => leadership.resign());
    expect(await election.leader()).toBeNull();
  });

  it.each(['returns', 'throws'])('campaigns again only when the function of a lost term %s', async (how) => {
    let terms = 0;
    const running = client.election('e').run(null, async ({ signal }) => {
      terms += 1;
      await step;
      if (how === 'throws') signal.throwIfAborted();
      return terms;
    });
    await pass();
    await cluster.expireSession(client);
    await pass(5_000);
    expect(await rival.election('e').leader()).toBeNull();
    finish();
    expect(await after(100, running)).toBe(2);
  });

  it('ends without an error at its signal, as a leader or a candidate', async () => {
    const stop = new AbortController();
    const calls = [client, rival].map((each) =>
      each.election('e').run(null, ({ signal }) => step.then(() => signal.throwIfAborted()), { signal: stop.signal }),
    );
    await pass();
    stop.abort();
    await pass();
    expect(await rival.election('e').leader()).not.toBeNull();
    finish();
    expect(await Promise.all(calls)).toEqual([undefined, undefined]);
    expect(await rival.election('e').leader()).toBeNull();
  });

  it('gives up after waitMs', async () => {
    await rival.election('e').campaign(null);
    expect(await after(1_000, client.election('e').run(null, String, { waitMs: 100 }))).toBe('LOCK_WAIT_TIMEOUT');
  });
});
