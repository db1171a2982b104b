import { setImmediate } from 'node:timers/promises';
import { Controller, Get, Module, Scope, type Provider } from '@nestjs/common';
import { LazyModuleLoader, type ModuleRef } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { eventually } from '../../../../test/support/eventually.js';
import { Latchkey } from '../index.js';
import { CurrentLock, currentLock, LatchkeyModule, LeaderOnly, Locked, type HeldLock } from './index.js';
import { cluster, logged, startReplica, useReplicas } from './test-support/replicas.js';

useReplicas();

const Traced: MethodDecorator = (_target, _key, descriptor: PropertyDescriptor) => {
  const original = descriptor.value;
  descriptor.value = function (...args: unknown[]): unknown {
    return original.apply(this, args);
  };
};

async function heldLocks(client: Latchkey): Promise<string[]> {
  return (await client.listLocks()).locks.map(({ name }) => name);
}

class Orders {
  @Locked('orders/:0', { waitMs: 0 })
  @Locked('stock', { waitMs: 0 })
  pay(_id: number, client: Latchkey): Promise<string[]> {
    return heldLocks(client);
  }
}

const withOverride = (): typeof Orders =>
  class extends Orders {
    override pay(_id: number, client: Latchkey): Promise<string[]> {
      return heldLocks(client);
    }
  };

const withProperty = (): typeof Orders =>
  class extends Orders {
    override pay = (_id: number, client: Latchkey): Promise<string[]> => heldLocks(client);
  };

/** As a decorator that binds a method leaves it. */
function withGetter(): typeof Orders {
  const subclass = class extends Orders {};
  Object.defineProperty(subclass.prototype, 'pay', { get: () => (_id: number, client: Latchkey) => heldLocks(client) });
  return subclass;
}

async function locksDuringCall(useClass: typeof Orders): Promise<string[]> {
  const app = await startReplica({ providers: [{ provide: Orders, useClass }] });
  return app.get(Orders).pay(1, app.get(Latchkey));
}

describe('an override of a @Locked method', () => {
  describe.each([
    ['a method', withOverride],
    ['a property', withProperty],
    ['a getter', withGetter],
  ])('that is %s', (_kind, subclass) => {
    const providers = (): Provider[] => [
      { provide: 'class', useClass: subclass() },
      { provide: 'child', useClass: class extends subclass() {} },
      { provide: 'request', useClass: subclass(), scope: Scope.REQUEST },
      { provide: 'value', useValue: new (subclass())() },
      { provide: 'factory', useFactory: () => new (subclass())() },
      { provide: 'request factory', useFactory: async () => new (subclass())(), scope: Scope.REQUEST },
      { provide: 'transient', useFactory: () => new (subclass())(), scope: Scope.TRANSIENT },
      { provide: 'injected', useFactory: (orders: Orders) => ({ orders }), inject: ['transient'] },
    ];

    async function expectLocks(module: Pick<ModuleRef, 'resolve'>, client: Latchkey): Promise<void> {
      for (const provider of providers()) {
        const name: string = Object(provider).provide;
        const built = await module.resolve(name);
        expect([name, await (built.orders ?? built).pay(1, client)]).toEqual([name, ['orders/1', 'stock']]);
      }
      expect(new Set(logged.map((line) => line.includes('.pay is an override, so all of it runs under')))).toEqual(
        new Set([true]),
      );
    }

    it('takes its locks, however the provider is built', async () => {
      const app = await startReplica({ providers: providers() });
      await expectLocks(app, app.get(Latchkey));
    });

    it('takes them before the start, as in a hybrid application', async () => {
      const imports = [LatchkeyModule.forRoot(cluster.connectOptions)];
      const app = await Test.createTestingModule({ imports, providers: providers() }).compile();
      onTestFinished(() => app.close());
      await expectLocks(app, app.get(Latchkey));
    });

    it('takes them in a module that is loaded lazily', async () => {
      const app = await startReplica({});
      @Module({ providers: providers() })
      class LazyModule {}
      await expectLocks(await app.get(LazyModuleLoader).load(() => LazyModule), app.get(Latchkey));
    });
  });

  it('takes them as a property that is called without its instance', async () => {
    const app = await startReplica({ providers: [{ provide: Orders, useClass: withProperty() }] });
    const { pay } = app.get(Orders);
    expect(await pay(1, app.get(Latchkey))).toEqual(['orders/1', 'stock']);
  });

  it('stays a spy, if it is one', async () => {
    const orders = new (withOverride())();
    vi.spyOn(orders, 'pay');
    const app = await startReplica({ providers: [{ provide: Orders, useValue: orders }] });
    expect(await orders.pay(1, app.get(Latchkey))).toEqual(['orders/1', 'stock']);
    expect(orders.pay).toHaveBeenCalledOnce();
  });

  it('takes them if its constructor has bound it', async () => {
    class Bound extends withOverride() {
      constructor() {
        super();
        this.pay = this.pay.bind(this);
      }
    }
    expect(await locksDuringCall(Bound)).toEqual(['orders/1', 'stock']);
  });

  it('takes them in a listener that its constructor has registered', async () => {
    const listeners: Orders['pay'][] = [];
    class Listening extends withOverride() {
      constructor() {
        super();
        listeners.push(this.pay.bind(this));
      }
    }
    const client = (await startReplica({ providers: [Listening] })).get(Latchkey);
    expect(await listeners[0]?.(1, client)).toEqual(['orders/1', 'stock']);
  });

  it.each([
    ['an array', (orders: Orders) => [orders]],
    ['an object', (orders: Orders) => ({ orders })],
    ['a map', (orders: Orders) => new Map([['card', orders]])],
  ])('takes them if a factory returns its instance in %s', async (_kind, collect) => {
    const orders = new (withOverride())();
    const app = await startReplica({ providers: [{ provide: 'all', useFactory: () => collect(orders) }] });
    expect(await orders.pay(1, app.get(Latchkey))).toEqual(['orders/1', 'stock']);
  });

  it('is not seen in a proxy that only wraps each method as it is read', async () => {
    const traced = new Proxy(new (class extends Orders {})(), {
      get(target, key, receiver) {
        const value = Reflect.get(target, key, receiver);
        return key === 'pay' ? (...args: unknown[]) => value.apply(target, args) : value;
      },
    });
    const app = await startReplica({ providers: [{ provide: Orders, useFactory: () => traced }] });
    expect([await traced.pay(1, app.get(Latchkey)), logged]).toEqual([['orders/1', 'stock'], []]);
  });

  it('takes them as a route', async () => {
    const client = await cluster.connect();
    class Base {
      @Locked('routes') async list(): Promise<string[]> {
        return [];
      }
    }
    @Controller()
    class Lists extends Base {
      @Get('list') override list(): Promise<string[]> {
        return heldLocks(client);
      }
    }
    const imports = [LatchkeyModule.forRoot(cluster.connectOptions)];
    const app = (await Test.createTestingModule({ imports, controllers: [Lists] }).compile()).createNestApplication();
    onTestFinished(() => app.close());
    await app.listen(0, '127.0.0.1');
    const response = await fetch(`${await app.getUrl()}/list`, { headers: { connection: 'close' } });
    expect(await response.json()).toEqual(['routes']);
  });

  it('takes only its own lock if it declares one', async () => {
    class Own extends Orders {
      @Traced @Locked('own') override pay(_id: number, client: Latchkey): Promise<string[]> {
        return heldLocks(client);
      }
    }
    expect([await locksDuringCall(Own), logged]).toEqual([['own'], []]);
  });

  it('gets the lock in the parameter that has @CurrentLock in the base class', async () => {
    class Base {
      @Locked('tokens') async token(@CurrentLock() _lock?: HeldLock): Promise<number | undefined> {
        return 0;
      }
    }
    class Tokens extends Base {
      override async token(lock?: HeldLock): Promise<number | undefined> {
        return lock?.fencingToken;
      }
    }
    expect(await (await startReplica({ providers: [Tokens] })).get(Tokens).token()).toBeGreaterThan(0);
  });

  it('runs as a test double without the module, also after an application has built its class', async () => {
    class Fake extends Orders {
      override async pay(): Promise<string[]> {
        return ['fake'];
      }
    }
    await startReplica({ providers: [Fake] });
    const mocked = await Test.createTestingModule({ providers: [Fake] })
      .useMocker(() => ({}))
      .compile();
    expect([await new Fake().pay(), await mocked.get(Fake).pay()]).toEqual([['fake'], ['fake']]);
  });
});

describe('a call of super', () => {
  it('joins the locks of its overrides, which cover their own work too', async () => {
    class Before extends Orders {
      override async pay(id: number, client: Latchkey): Promise<string[]> {
        return [...(await heldLocks(client)), ...(await super.pay(id, client))];
      }
    }
    class After extends Before {
      @Traced override async pay(id: number, client: Latchkey): Promise<string[]> {
        return [...(await super.pay(id, client)), ...(await heldLocks(client))];
      }
    }
    expect(await locksDuringCall(After)).toEqual([1, 2, 3].flatMap(() => ['orders/1', 'stock']));
  });

  it('takes the lock of its own arguments', async () => {
    class Next extends Orders {
      override pay = (id: number, client: Latchkey): Promise<string[]> => super.pay(id + 1, client);
    }
    expect(await locksDuringCall(Next)).toEqual(['orders/1', 'orders/2', 'stock']);
  });

  it('needs an override with its own decorator, if the arguments of that give no name', async () => {
    class Inheriting extends Orders {
      override pay(order: number | { id: number }, client: Latchkey): Promise<string[]> {
        return super.pay(Object(order).id, client);
      }
    }
    class Own extends Orders {
      @Locked('orders/:0.id') override pay(order: number | { id: number }, client: Latchkey): Promise<string[]> {
        return super.pay(Object(order).id, client);
      }
    }
    const app = await startReplica({ providers: [Inheriting, Own] });
    await expect(app.get(Inheriting).pay({ id: 1 }, app.get(Latchkey))).rejects.toThrow('its own @Locked');
    expect(await app.get(Own).pay({ id: 1 }, app.get(Latchkey))).toEqual(['orders/1', 'stock']);
  });

  class Counter {
    count = 0;
    @Locked('counter') async add(): Promise<void> {
      const { count } = this;
      await setImmediate();
      this.count = count + 1;
    }
  }

  it('takes turns with the others of its override', async () => {
    class Twice extends Counter {
      override async add(): Promise<void> {
        await Promise.all([super.add(), super.add()]);
      }
    }
    const counter = (await startReplica({ providers: [Twice] })).get(Twice);
    await Promise.all([counter.add(), counter.add()]);
    expect(counter.count).toBe(4);
  });

  it('holds the lock also if its override does not await it', async () => {
    const calls: Promise<void>[] = [];
    class Hasty extends Counter {
      override async add(): Promise<void> {
        calls.push(super.add(), super.add());
      }
    }
    const counter = (await startReplica({ providers: [Hasty] })).get(Hasty);
    await Promise.all([counter.add(), counter.add()]);
    await Promise.all(calls);
    expect(counter.count).toBe(4);
  });

  it('does not make the method re-entrant', async () => {
    class Base {
      @Locked('tree', { waitMs: 0 }) async walk(depth: number): Promise<void> {
        if (depth > 0) await this.walk(depth - 1);
      }
    }
    class Tree extends Base {
      override walk(depth: number): Promise<void> {
        return super.walk(depth);
      }
    }
    const tree = (await startReplica({ providers: [Tree] })).get(Tree);
    await tree.walk(0);
    await expect(tree.walk(1)).rejects.toMatchObject({ code: 'LOCK_HELD' });
  });
});

describe('an override of a @LeaderOnly method', () => {
  class Cleanup {
    @LeaderOnly('cleanup', { autoStart: false, progressTimeoutMs: 5_000 })
    async purge(work?: (progress: () => void) => Promise<void>): Promise<string | undefined> {
      await work?.(Object(currentLock()).progress);
      return 'purged';
    }
  }
  class Thorough extends Cleanup {
    override async purge(work?: (progress: () => void) => Promise<void>): Promise<string | undefined> {
      return `${await super.purge(work)} all`;
    }
  }
  class Property extends Cleanup {
    override purge = async (): Promise<string | undefined> => 'purged all';
  }

  it.each([Thorough, Property])('runs only on the leader: $name', async (useClass) => {
    const providers = [{ provide: Cleanup, useClass }];
    const leader = (await startReplica({ providers })).get(Cleanup);
    await eventually(async () => expect(await leader.purge()).toBe('purged all'));
    expect(await (await startReplica({ providers })).get(Cleanup).purge()).toBeUndefined();
  });

  it('rejects if no replica could ever run it, because the start has not seen its class', async () => {
    const provider = { provide: 'cleanup', useFactory: () => new Thorough(), scope: Scope.REQUEST };
    const cleanup: Cleanup = await (await startReplica({ providers: [provider] })).resolve('cleanup');
    await expect(cleanup.purge()).rejects.toThrow('Thorough.purge needs a singleton provider');
  });

  it('makes progress while its call of super does', async () => {
    const leader = (await startReplica({ providers: [Thorough] })).get(Thorough);
    await eventually(async () => expect(await leader.purge()).toBe('purged all'));
    const [started, done] = [Promise.withResolvers<() => void>(), Promise.withResolvers<void>()];
    const purging = leader.purge((progress) => (started.resolve(progress), done.promise));
    const progress = await started.promise;
    for (let count = 0; count < 3; count += 1) {
      progress();
      await cluster.advanceTime(4_000);
    }
    done.resolve();
    expect([await purging, logged]).toEqual(['purged all', [expect.stringContaining('Thorough.purge is an override')]]);
  });
});
