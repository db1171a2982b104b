import type { Provider } from '@nestjs/common';
import { describe, expect, it } from 'vitest';
import { Locked, type LockedOptions } from '../index.js';
import { cluster, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

/** A wait for the override's own hold ends soon, with another error than the expected one. */
const BRIEF = { waitMs: 500, deadlockTimeoutMs: 60_000 };

const heldLocks = async (): Promise<string[]> =>
  (await (await cluster.connect()).listLocks()).locks.map(({ name }) => name);

class Stock {
  @Locked((names: string | string[]) => names, BRIEF) update(_names: string | string[]): Promise<string[]> {
    return heldLocks();
  }
}

describe('an exclusive call of super', () => {
  it.each<[string, LockedOptions, string | string[]]>([
    ['a read lock', { mode: 'read' }, 'a'],
    ['a permit', { permits: 2 }, 'a'],
    ['one of its names', {}, ['a', 'b']],
  ])('names the cause if its override holds only %s', async (_kind, options, names) => {
    class Weaker extends Stock {
      @Locked('a', options) override update(wanted: string | string[]): Promise<string[]> {
        return super.update(wanted);
      }
    }
    const stock = (await startReplica({ providers: [Weaker] })).get(Weaker);
    await expect(stock.update(names)).rejects.toMatchObject({
      code: 'DEADLOCK',
      message: expect.stringMatching(/^Stock\.update needs an exclusive lock on a.* its override Weaker\.update/),
    });
    expect(await heldLocks()).toEqual([]);
  });

  it('runs after a reading override that does not await it', async () => {
    let refreshed: Promise<string[]> | undefined;
    class Cached extends Stock {
      @Locked('a', { mode: 'read' }) override async update(names: string | string[]): Promise<string[]> {
        refreshed = super.update(names);
        return [];
      }
    }
    await (await startReplica({ providers: [Cached] })).get(Cached).update('a');
    expect(await refreshed).toEqual(['a']);
  });
});

describe.each<[string, (method: Function, target: object) => unknown]>([
  ['leaves', (method) => method],
  ['binds', (method, target) => method.bind(target)],
  ['wraps', (method, target) => (names: unknown) => method.call(target, names)],
])('an arrow function behind a proxy that %s each function', (_kind, wrap) => {
  class Arrow extends Stock {
    override update = async (names: string | string[]): Promise<string[]> => [
      ...(await heldLocks()),
      ...(await super.update(names)),
    ];
  }
  const proxied = (stock: Stock): Stock =>
    new Proxy(stock, { get: (target, key) => (key === 'update' ? wrap(target[key], target) : Object(target)[key]) });

  it.each<[string, Provider[]]>([
    ['a new object', [{ provide: Stock, useFactory: () => proxied(new Arrow()) }]],
    ['another provider', [Arrow, { provide: Stock, useFactory: proxied, inject: [Arrow] }]],
  ])('takes its lock once, and shares it with super, for %s', async (_target, providers) => {
    expect(await (await startReplica({ providers })).get(Stock).update('a')).toEqual(['a', 'a']);
  });
});
