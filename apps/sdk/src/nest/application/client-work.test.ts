import { Inject } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Latchkey } from '../../index.js';
import { whenAborted } from '../../waiting/races.js';
import { LatchkeyTestingModule, LeaderOnly, type LeaderContext } from '../index.js';
import { cluster, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

type Step = () => Promise<void>;
const CALLS = {
  lock: (client: Latchkey, step: Step) => client.lock('a').run(step),
  timedLock: (client: Latchkey, step: Step) => client.timedLock('a', { ttlMs: 60_000 }).run(step),
  acquire: async (client: Latchkey, step: Step) => {
    const lock = await client.lock('a').acquire();
    await step().then(() => lock.release());
  },
  campaign: async (client: Latchkey, step: Step) => {
    const leadership = await client.election('a').campaign(null);
    await whenAborted(leadership.signal).then(step);
    await leadership.resign();
  },
  runOnce: (client: Latchkey, step: Step) => client.runOnce('a', step),
  join: (client: Latchkey, step: Step) => client.partitions('a', { count: 1, settleMs: 0 }).join(step),
  election: (client: Latchkey, step: Step) =>
    client.election('a').run(null, ({ signal }) => whenAborted(signal).then(step)),
};

it.each([
  ['lock', undefined, 'returned'],
  ['timedLock', undefined, 'returned'],
  ['runOnce', undefined, 'returned'],
  ['acquire', undefined, 'returned'],
  ['campaign', undefined, 'returned'],
  ['join', undefined, 'returned'],
  ['election', false, 'returned'],
  ['timedLock', false, 'destroyed'],
] as const)(
  'a shutdown during %s with waitForClientWork %s begins with: %s',
  async (call, waitForClientWork, first) => {
    const events: string[] = [];
    class Pool {
      onModuleDestroy = () => events.push('destroyed');
    }
    const app = await startReplica({ providers: [Pool] }, waitForClientWork === false ? { waitForClientWork } : {});
    const finish = new AbortController();
    const running = CALLS[call](app.get(Latchkey), () =>
      whenAborted(finish.signal).then(() => void events.push('returned')),
    );
    await cluster.advanceTime(5_000);
    const closed = app.close();
    await cluster.advanceTime(5_000);
    finish.abort();
    await Promise.all([
      waitForClientWork === false ? running.catch(String) : running,
      closed,
      cluster.advanceTime(1_000),
    ]);
    expect(events[0]).toBe(first);
  },
);

it.each(['onModuleDestroy', 'onApplicationShutdown'])('lets %s release the holds of the start', async (hook) => {
  const rival = await (await cluster.connect()).election('a').campaign(null);
  const events: string[] = [];
  class Singleton {
    @Inject(Latchkey) readonly client!: Latchkey;
    async onModuleInit() {
      const lock = await this.client.lock('a').acquire();
      const leadership = this.client.election('a').campaign(null);
      release = async () => {
        await Promise.all([lock.release(), (await leadership).resign()]);
        events.push('released');
      };
    }
    [hook] = () => release();
  }
  let release: Step;
  const app = await startReplica({ providers: [Singleton] });
  await rival.resign();
  await cluster.advanceTime(1_000);
  await Promise.all([app.close(), cluster.advanceTime(5_000).then(() => events.push('5 s later'))]);
  expect(events).toEqual(['released', '5 s later']);
});

it('keeps a hold of the start until its release, also after the last hook', async () => {
  const finish = new AbortController();
  class Import {
    @Inject(Latchkey) readonly client!: Latchkey;
    onModuleInit = () => void CALLS.acquire(this.client, () => whenAborted(finish.signal).then(() => undefined));
  }
  const app = await startReplica({ providers: [Import] });
  const closed = app.close();
  await cluster.advanceTime(5_000);
  expect(await (await cluster.connect()).lock('a').tryAcquire()).toBeNull();
  finish.abort();
  await closed;
});

it('does not wait for a lock that a unit test has taken', async () => {
  const warnings = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => warnings.mockRestore());
  const module = await Test.createTestingModule({ imports: [LatchkeyTestingModule] }).compile();
  await module.get(Latchkey).lock('orders/42').acquire();
  await module.close();
  expect(warnings).not.toHaveBeenCalled();
});

it('rejects a caller that waits for a busy lock', async () => {
  const app = await startReplica({});
  await (await cluster.connect()).lock('busy').acquire();
  const waiting = app.get(Latchkey).lock('busy').acquire().catch(String);
  await Promise.all([app.close(), cluster.advanceTime(3_000)]);
  expect(await waiting).toBe('UnavailableError: busy: the application is shutting down');
});

it('grants locks while requests are served, but none once pools may close', async () => {
  const results: unknown[] = [];
  const tryLock = async () =>
    results.push(
      await client
        .lock('a')
        .run(() => 'ran')
        .catch((error) => error.code),
    );
  class Pool {
    onModuleDestroy = tryLock;
    beforeApplicationShutdown = tryLock;
    onApplicationShutdown = tryLock;
  }
  const app = await startReplica({ providers: [Pool] });
  const client: Latchkey = app.get(Latchkey);
  await Promise.all([app.close(), cluster.advanceTime(3_000)]);
  expect(results).toEqual(['ran', 'ran', 'UNAVAILABLE']);
});

it('stops the decorated methods at shutdown() of the injected client', async () => {
  class Prices {
    @LeaderOnly('prices')
    follow({ signal }: LeaderContext) {
      return whenAborted(signal);
    }
  }
  const app = await startReplica({ providers: [Prices] });
  await cluster.advanceTime(1_000);
  expect(await Promise.race([app.get(Latchkey).shutdown(), cluster.advanceTime(1_000)])).toEqual({ unfinished: [] });
});
