import { applyDecorators, Get, Scope, SetMetadata } from '@nestjs/common';
import { SubscribeMessage } from '@nestjs/websockets';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../../../../test/support/eventually.js';
import { Latchkey } from '../../index.js';
import { CronOnce, currentLock, LeaderOnly, type LeaderContext } from '../index.js';
import { cluster, Gate, logged, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

class Consumer {
  readonly terms: LeaderContext[] = [];

  @LeaderOnly('consumer')
  async consume(context: LeaderContext): Promise<void> {
    this.terms.push(context);
  }

  @LeaderOnly('consumer', { autoStart: false })
  async poll(gate?: Gate): Promise<number | undefined> {
    await gate?.pass();
    return currentLock().fencingToken;
  }
}

const elected = (consumer: Consumer, times: number): Promise<unknown> =>
  eventually(() => expect(consumer.terms).toHaveLength(times));

describe('@LeaderOnly', () => {
  it('runs on one replica, campaigns again after a loss, and resigns after its work on shutdown', async () => {
    const first = await startReplica({ providers: [Consumer, { provide: 'alias', useExisting: Consumer }] });
    await elected(first.get(Consumer), 1);
    const second = await startReplica({ providers: [Consumer] });
    const [a, b, gate] = [first.get(Consumer), second.get(Consumer), new Gate()];
    await cluster.advanceTime(100);
    await cluster.killLeader();
    expect([await a.poll(), await b.poll()]).toEqual([a.terms[0]?.fencingToken, undefined]);

    await cluster.expireSession(first.get(Latchkey));
    await elected(b, 1);
    expect([a.terms[0]?.signal.aborted, await a.poll()]).toEqual([true, undefined]);

    const [polled, closed] = [b.poll(gate), second.close()];
    await cluster.advanceTime(2_000);
    expect([b.terms[0]?.signal.aborted, a.terms.length]).toEqual([true, 1]);
    gate.open();
    await closed;
    await elected(a, 2);
    expect(await a.poll()).toBeGreaterThan(Number(await polled));
    expect(logged).toEqual([]);
  });

  it('logs a failure and starts a new term', async () => {
    class Failing extends Consumer {
      override async consume(context: LeaderContext): Promise<void> {
        if (this.terms.push(context) === 1) throw new Error('broker down');
      }
    }
    const consumer = (await startReplica({ providers: [Failing] })).get(Failing);
    await elected(consumer, 2);
    expect(consumer.terms.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    expect(logged).toEqual([
      expect.stringContaining('Failing.consume is an override'),
      'Failing.consume failed: Error: broker down',
    ]);
  });

  it.each<[string, MethodDecorator, boolean]>([
    ['a route', Get(), false],
    ['a message', SubscribeMessage('bill'), false],
    // What the decorators of @nestjs/schedule and @nestjs/event-emitter do.
    ['@Cron', SetMetadata('SCHEDULER_TYPE', 1), false],
    ['@OnEvent', SetMetadata('EVENT_LISTENER_METADATA', []), false],
    ['@CronOnce', CronOnce('0 0 29 2 *', { name: 'bill' }), false],
    ['other metadata', SetMetadata('team', 'billing'), true],
  ])('starts a method only if nothing else calls it: %s', async (_what, Other, isStarted) => {
    const calls: string[] = [];
    class Above extends Consumer {
      @Other @LeaderOnly('consumer') async bill() {
        calls.push('above');
      }
    }
    class Below extends Consumer {
      @LeaderOnly('consumer') @Other async bill() {
        calls.push('below');
      }
    }
    for (const Billing of [Above, Below]) {
      const replica = await startReplica({ providers: [Billing] });
      await elected(replica.get(Billing), 1);
      await replica.get(Billing).bill();
      await replica.close();
    }
    expect(calls).toEqual(isStarted ? ['above', 'above', 'below', 'below'] : ['above', 'below']);
  });

  it.each([undefined, false])('refuses @Timeout, which a follower would skip for good (%s)', async (autoStart) => {
    const Timeout = applyDecorators(SetMetadata('SCHEDULER_TYPE', 2), SetMetadata('SCHEDULE_TIMEOUT_OPTIONS', {}));
    const Leader = LeaderOnly('warm', autoStart === undefined ? {} : { autoStart });
    class Above {
      @Timeout @Leader async warm() {}
    }
    class Below {
      @Leader @Timeout async warm() {}
    }
    for (const Cache of [Above, Below])
      await expect(startReplica({ providers: [Cache] })).rejects.toThrow('warm might never run');
  });

  it.each([Scope.REQUEST, Scope.TRANSIENT])('refuses a provider of scope %i', async (scope) => {
    await expect(startReplica({ providers: [{ provide: Consumer, useClass: Consumer, scope }] })).rejects.toThrow(
      'Consumer.consume needs a singleton',
    );
  });
});
