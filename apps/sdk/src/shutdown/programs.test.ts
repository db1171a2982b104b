// Two laws, for generated programs: a living process never frees a lock under its running function, unless the program set that
// limit; and if a call resolves, its work was done under its lock.
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { startCluster } from '../../../../libs/testing/src/in-process-cluster.js';
import type { Latchkey } from '../index.js';
import { track } from '../test-support/client-world.js';

type Work = (context: { readonly signal: AbortSignal }) => Promise<string>;
type Limit = { readonly maxHoldMs?: number };

/** `tells`: its call rejects if the signal has aborted. The others call their function again, or end with the client. */
const KINDS = {
  lock: { tells: true, run: (client, name, work, limit) => client.lock(name).run(work, limit) },
  read: { tells: true, run: (client, name, work, limit) => client.rwLock(name).read().run(work, limit) },
  write: { tells: true, run: (client, name, work, limit) => client.rwLock(name).write().run(work, limit) },
  semaphore: {
    tells: true,
    run: (client, name, work, limit) => client.semaphore(name, { permits: 2 }).run(work, limit),
  },
  lockAll: { tells: true, run: (client, name, work, limit) => client.lockAll([name, `${name}+`]).run(work, limit) },
  reentered: {
    tells: true,
    run: (client, name, work, limit) =>
      client.lock(name).run(() => client.lock(name, { reentrant: true }).run(work), limit),
  },
  timed: { tells: true, run: (client, name, work) => client.timedLock(name, { ttlMs: 600_000 }).run(work) },
  once: { tells: true, run: (client, name, work) => client.runOnce(name, work) },
  election: { tells: false, run: (client, name, work) => client.election(name).run(null, work) },
  partition: {
    tells: false,
    run: (client, name, work) => client.partitions(name, { count: 1, settleMs: 0 }).join(work),
  },
  cron: {
    tells: false,
    run: async (client, name, work) => {
      await client.cron(name, '0 0 1 1 *', work, { logger: { warn() {}, error() {} } });
      return client.job(name).run();
    },
  },
} satisfies Record<
  string,
  { tells: boolean; run(client: Latchkey, name: string, work: Work, limit: Limit): Promise<unknown> }
>;

const ENDS = {
  close: (client: Latchkey) => client.close(),
  dispose: (client: Latchkey) => client[Symbol.asyncDispose](),
  shutdown: (client: Latchkey) => client.shutdown(),
  hurried: (client: Latchkey) => client.shutdown({ timeoutMs: 0 }),
  both: (client: Latchkey) => Promise.all([client.shutdown({ timeoutMs: Infinity }), client.close()]),
};

const keysOf = <Table extends object>(table: Table) => fc.constantFrom(...(Object.keys(table) as (keyof Table)[]));
const STEP_MS = 3_000;
const STEPS = 10;

const programs = fc.record({
  functions: fc.array(
    fc.record({
      kind: keysOf(KINDS),
      steps: fc.constantFrom(1, 2, 3, 9),
      obeysSignal: fc.boolean(),
      maxHoldMs: fc.constantFrom(undefined, undefined, 3 * STEP_MS),
    }),
    { minLength: 1, maxLength: 3 },
  ),
  end: keysOf(ENDS),
  isFromInside: fc.boolean(),
  losesSession: fc.constantFrom(false, false, false, true),
});

it('keeps a lock until its function ends, and resolves no call whose signal aborted', async () => {
  vi.spyOn(process, 'emitWarning').mockReturnValue();
  const law = fc.property(programs, async ({ functions, end, isFromInside, losesSession }) => {
    await using cluster = await startCluster({ nodes: 1 }, { time: 'manual', random: () => 0.5 });
    const [client, observer] = [await cluster.connect(), await cluster.connect()];
    let step = 0;
    let wakers: (() => void)[] = [];
    let ending: { state: string } | undefined;
    const runs = functions.map(({ kind, steps, obeysSignal, maxHoldMs }, index) => {
      const name = `work-${index}`;
      const seen = { state: 'waiting', wasAborted: false, isLimited: false };
      const work: Work = async ({ signal }) => {
        seen.state = 'running';
        for (let left = steps; left > 0; left -= 1) {
          if (obeysSignal && signal.aborted) break;
          await new Promise<void>((wake) => wakers.push(wake));
          if (!isFromInside || index > 0 || ending !== undefined) continue;
          const ended = ENDS[end](client);
          ending = track<unknown>(ended);
          await ended;
        }
        // An abort within the few microtasks after the return would count as before it.
        await setImmediate();
        Object.assign(seen, { state: 'ended', wasAborted: signal.aborted });
        return name;
      };
      seen.isLimited = maxHoldMs !== undefined && KINDS[kind].run.length === 4;
      return {
        kind,
        name,
        seen,
        call: track<unknown>(KINDS[kind].run(client, name, work, maxHoldMs ? { maxHoldMs } : {})),
      };
    });
    const isHeld = async ({ kind, name }: (typeof runs)[number]): Promise<boolean> => {
      if (kind === 'election') return (await observer.election(name).leader()) !== null;
      const { locks } = await observer.listLocks();
      return locks.some(
        (lock) => lock.name.includes(name) && !lock.name.includes('coordinator') && lock.holders.length > 0,
      );
    };
    await cluster.advanceTime(STEP_MS / 2);
    expect(runs.map(({ seen }) => seen.state)).toEqual(runs.map(() => 'running'));
    if (losesSession) await cluster.expireSession(client);
    if (!isFromInside) ending = track<unknown>(ENDS[end](client));
    for (; step < 2 * STEPS && runs.some(({ seen }) => seen.state === 'running'); step += 1) {
      await cluster.advanceTime(STEP_MS);
      for (const run of runs)
        if (run.seen.state === 'running' && !losesSession && !(run.seen.isLimited && step >= 2))
          expect(await isHeld(run), `${run.kind} is held in step ${step}`).toBe(true);
      const due = wakers;
      wakers = [];
      for (const wake of due) wake();
      await cluster.advanceTime(20);
      // Alone, a function that ends its own client has nothing to wait for.
      if (isFromInside && runs.length === 1) expect(ending?.state).toBe('resolved');
    }
    await cluster.advanceTime(STEP_MS);
    expect(ending?.state).toBe('resolved');
    for (const run of runs) {
      const { kind, name, seen, call } = run;
      expect(seen.state).toBe('ended');
      if (!losesSession) expect(await isHeld(run), `${kind} is held after its function`).toBe(false);
      if (!KINDS[kind].tells) continue;
      expect(call).toMatchObject(seen.wasAborted ? { state: 'rejected', value: { hasRun: true } } : { value: name });
      if (seen.wasAborted && !seen.isLimited && kind !== 'reentered') expect(call.value).toHaveProperty('result', name);
    }
    expect(await observer.instances()).toHaveLength(1);
  });
  await fc.assert(law, { numRuns: 60 });
});
