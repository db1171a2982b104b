import { runInThisContext } from 'node:vm';
import { Controller, Get, Module, Scope } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../../test/support/eventually.js';
import { Latchkey, LockHeldError } from '../index.js';
import { CurrentLock, LatchkeyModule, LeaderOnly, Locked, type HeldLock } from './index.js';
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

async function locksDuringCall(useClass: typeof Orders): Promise<string[]> {
  const app = await startReplica({ providers: [{ provide: Orders, useClass }] });
  return app.get(Orders).pay(1, app.get(Latchkey));
}

describe('an override of a @Locked method', () => {
  it('takes its locks, however the provider is built', async () => {
    const app = await startReplica({
      providers: [
        { provide: 'class', useClass: withOverride() },
        { provide: 'child', useClass: class extends withOverride() {} },
        { provide: 'request', useClass: withOverride(), scope: Scope.REQUEST },
        { provide: 'factory', useFactory: () => new (withOverride())() },
      ],
    });
    @Module({ providers: [{ provide: 'lazy', useClass: withOverride() }] })
    class LazyModule {}
    const providers = [(await app.get(LazyModuleLoader).load(() => LazyModule)).get<Orders>('lazy')];
    for (const name of ['class', 'child', 'request', 'factory']) providers.push(await app.resolve<Orders>(name));
    for (const orders of providers) expect(await orders.pay(1, app.get(Latchkey))).toEqual(['orders/1', 'stock']);
    expect(logged).toEqual([]);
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
    expect(await locksDuringCall(Own)).toEqual(['own']);
  });

  it('leaves the locks to a call of super, whose refusal it can catch', async () => {
    class Patient extends Orders {
      override pay(id: number, client: Latchkey): Promise<string[]> {
        return super.pay(id, client).catch((error) => (error instanceof LockHeldError ? ['busy'] : []));
      }
    }
    await (await cluster.connect()).lock('stock').acquire();
    expect(await locksDuringCall(Patient)).toEqual(['busy']);
  });

  it('takes them if its only mention of super is not a call of that method', async () => {
    class Supervised extends Orders {
      supervisor = false;
      override pay(_id: number, client: Latchkey): Promise<string[]> {
        this.supervisor = super.isPrototypeOf(client);
        return heldLocks(client);
      }
    }
    expect(await locksDuringCall(Supervised)).toEqual(['orders/1', 'stock']);
  });

  it.each([
    '// replaces super.pay()',
    '/* replaces\n super.pay() */',
    `log('it\\'s not super.pay()');`,
    'log("super.pay()");',
    'log(`super.pay()`);',
  ])('takes them although its text has %s', async (text) => {
    // A compiler would drop the comments.
    const source = `(Base, held, log) => class extends Base { pay(id, client) {\n${text}\nreturn held(client); } }`;
    const useClass = runInThisContext(source)(Orders, heldLocks, () => undefined);
    expect(await locksDuringCall(useClass)).toEqual(['orders/1', 'stock']);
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

  it('shares them with a call of super that another decorator hides', async () => {
    class Hidden extends withOverride() {
      @Traced override pay(id: number, client: Latchkey): Promise<string[]> {
        return super.pay(id, client);
      }
    }
    expect(await locksDuringCall(Hidden)).toEqual(['orders/1', 'stock']);
  });
});

it('runs an override of a @LeaderOnly method only on the leader', async () => {
  class Cleanup {
    @LeaderOnly('cleanup', { autoStart: false }) async purge(): Promise<string | undefined> {
      return 'purged';
    }
  }
  class Thorough extends Cleanup {
    override async purge(): Promise<string | undefined> {
      return 'purged all';
    }
  }
  const leader = (await startReplica({ providers: [Thorough] })).get(Thorough);
  await eventually(async () => expect(await leader.purge()).toBe('purged all'));
  expect(await (await startReplica({ providers: [Thorough] })).get(Thorough).purge()).toBeUndefined();
});
