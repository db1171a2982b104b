import { Readable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { Scope, SetMetadata, StreamableFile } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { Latchkey, LockHeldError, SessionLostError } from '../../index.js';
import { CurrentLock, currentLock, LatchkeyModule, Locked, type HeldLock } from '../index.js';
import { cluster, Gate, logged, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

type Work = () => unknown;
const token = (): number => currentLock().fencingToken;
const Traced: MethodDecorator = (_target, _key, descriptor: PropertyDescriptor) => {
  const original = descriptor.value;
  descriptor.value = function (...args: unknown[]): unknown {
    return original.apply(this, args);
  };
};

class Orders {
  @SetMetadata('outer', 1)
  @Locked('orders/:0', { reentrant: true })
  @SetMetadata('inner', 2)
  @Traced
  async update(id: number, work: (id: number) => unknown): Promise<unknown> {
    return work(id);
  }

  @Locked('orders/:0', { mode: 'read', waitMs: 0 })
  async read(_id: number, work: Work): Promise<unknown> {
    return work();
  }

  @Locked(['orders/:0.from', 'orders/:0.to'])
  async merge(_ids: { from: number; to: number }, work: Work): Promise<unknown> {
    return work();
  }

  @Locked(() => 'printers', { permits: 3, weight: (copies: number) => copies, waitMs: 0 })
  async print(_copies: number, work: Work): Promise<unknown> {
    return work();
  }

  @Locked('orders')
  async held(@CurrentLock() held?: HeldLock): Promise<boolean> {
    return held === currentLock();
  }
}

const startOrders = async (): Promise<Orders> => (await startReplica({ providers: [Orders] })).get(Orders);

describe('@Locked', () => {
  it('excludes other replicas from the named lock only, and releases after an error', async () => {
    const [a, b, gate] = [await startOrders(), await startOrders(), new Gate()];
    const failed = a.update(1, () => gate.pass().then(() => Promise.reject(new Error('declined'))));
    await gate.reachedBy(1);
    await expect(b.read(1, token)).rejects.toThrow(LockHeldError);
    expect(await b.update(2, (id) => id)).toBe(2);
    gate.open();
    await expect(failed).rejects.toThrow('declined');
    expect(await b.read(1, token)).toBeGreaterThan(0);
  });

  it('takes read locks, weighted semaphores and lists', async () => {
    const [a, b, gate] = [await startOrders(), await startOrders(), new Gate()];
    const running = [
      a.read(1, gate.pass),
      b.read(1, gate.pass),
      a.print(2, gate.pass),
      a.merge({ from: 2, to: 3 }, gate.pass),
    ];
    await gate.reachedBy(4);
    await expect(b.print(2, token)).rejects.toThrow(LockHeldError);
    expect(await b.print(1, token)).toBeGreaterThan(0);
    for (const id of [2, 3]) await expect(b.read(id, token)).rejects.toThrow(LockHeldError);
    gate.open();
    await Promise.all(running);
  });

  it('re-enters with the same token, and aborts the signal when the session ends', async () => {
    const app = await startReplica({ providers: [Orders] });
    const orders = app.get(Orders);
    const updated = orders.update(1, async () => {
      expect(await orders.update(1, token)).toBe(token());
      expect(currentLock().signal.aborted).toBe(false);
      await cluster.expireSession(app.get(Latchkey));
      return currentLock().signal.aborted;
    });
    await expect(updated).rejects.toMatchObject({ code: 'SESSION_LOST', hasRun: true, result: true });
  });

  it('rejects with the cause when an aborted signal ends the method', async () => {
    const app = await startReplica({ providers: [Orders] });
    const lost = app.get(Orders).update(1, () => {
      void cluster.advanceTime(1).then(() => cluster.expireSession(app.get(Latchkey)));
      return setTimeout(60_000, null, { signal: currentLock().signal });
    });
    await expect(lost).rejects.toThrow(SessionLostError);
  });

  it('keeps the metadata of decorators on either side', () => {
    expect(['outer', 'inner'].map((key) => Reflect.getMetadata(key, Orders.prototype.update))).toEqual([1, 2]);
    expect([Orders.prototype.read.name, Orders.prototype.read.length]).toEqual(['read', 2]);
  });

  it('works in request-scoped, inherited and factory-built providers', async () => {
    const app = await startReplica({
      providers: [
        { provide: 'request', useClass: Orders, scope: Scope.REQUEST },
        { provide: 'child', useClass: class extends Orders {} },
        { provide: 'factory', useFactory: () => new Orders() },
      ],
    });
    for (const name of ['request', 'child', 'factory'])
      expect(await (await app.resolve<Orders>(name)).held()).toBe(true);
  });

  it('works in a factory-built provider before the application is initialised', async () => {
    const providers = [{ provide: Orders, useFactory: () => new Orders() }];
    const imports = [LatchkeyModule.forRoot(cluster.connectOptions)];
    const module = await Test.createTestingModule({ imports, providers }).compile();
    expect(await module.get(Orders).held()).toBe(true);
    await module.close();
  });

  it('refuses calls that would run unlocked, and conflicting options', async () => {
    await expect(new Orders().held()).rejects.toThrow('LatchkeyModule.forRoot()');
    await expect((await startOrders()).update(1, () => of(1))).rejects.toThrow('Observable');
    expect(token).toThrow('outside');
    expect(() => Locked('a', { weight: 2 })).toThrow('needs permits');
    expect(() => Locked(['a'], { mode: 'read' })).toThrow('exclusive');
    expect(() => Locked('a', { waitMs: Number('soon') })).toThrow('waitMs');
    expect(() => Locked('a', { permits: 0 })).toThrow('permits');
    expect(() => Locked('')).toThrow('empty');
  });
});

describe('a lock that may end before its work', () => {
  it.each([
    ['Node', () => new StreamableFile(Readable.from(['later']))],
    ['the web', () => new Blob(['later']).stream()],
  ])('is reported if the method returns a stream of %s that has no data yet', async (_kind, stream) => {
    const orders = await startOrders();
    await orders.update(1, () => new StreamableFile(Buffer.from('ready')));
    expect(logged).toEqual([]);
    await orders.update(1, stream);
    expect(logged).toEqual([expect.stringContaining('Orders.update returned a stream')]);
  });
});

describe('shutdown', () => {
  it('rejects waiters, and holds the lock until running work and its nested calls end', async () => {
    const [app, other, gate] = [await startReplica({ providers: [Orders] }), await startOrders(), new Gate()];
    const orders = app.get(Orders);
    const running = orders.update(1, () =>
      gate.pass().then(() => orders.update(2, () => currentLock().signal.aborted)),
    );
    await gate.reachedBy(1);
    const waiting = orders.update(1, token);
    const closed = app.close();
    await expect(waiting).rejects.toThrow(/^\S+: the application is shutting down$/);
    await expect(other.read(1, token)).rejects.toThrow(LockHeldError);
    gate.open();
    await closed;
    expect(await running).toBe(false);
    expect(await other.read(1, token)).toBeGreaterThan(0);
  });

  it('aborts work that outlasts shutdownTimeoutMs, which keeps its lock', async () => {
    const [app, gate] = [await startReplica({ providers: [Orders] }, { shutdownTimeoutMs: 10 }), new Gate()];
    const running = app.get(Orders).update(1, () => gate.pass().then(() => currentLock().signal.aborted));
    await gate.reachedBy(1);
    await app.close();
    const lock = (await cluster.connect()).lock('orders/1');
    expect(await lock.tryAcquire()).toBeNull();
    gate.open();
    await expect(running).rejects.toMatchObject({ code: 'CLIENT_CLOSED', hasRun: true, result: true });
    await lock.acquire();
    expect(logged.join()).toContain('aborting Orders.update');
  });

  it.each([true, false])(
    'does not wait for the method that asks for it (waitForClientWork: %s)',
    async (waitForClientWork) => {
      const app = await startReplica({ providers: [Orders] }, { waitForClientWork, shutdownTimeoutMs: 3_600_000 });
      const lock = (await cluster.connect()).lock('orders/1');
      let other: unknown;
      await Promise.allSettled([
        app.get(Orders).update(1, async () => (other = await app.close().then(() => lock.tryAcquire()))),
      ]);
      expect(other).toBeNull();
      await lock.acquire();
    },
  );
});
