import { describe, expect, it } from 'vitest';
import { logIndex, nodeId, term } from '@latchkey/raft';
import { encodeCommandBatch, revision, type Command } from '@latchkey/state-machine';
import { grant, lease } from '../../../libs/state-machine/src/test-support/commands.js';
import { expire, lockEnter } from '../../../libs/state-machine/src/test-support/lock-commands.js';
import { TestMachine } from '../../../libs/state-machine/src/test-support/test-machine.js';
import { LockKinds } from './lock-kinds.js';

const POOL = { mode: 'semaphore', permits: 3, weight: 2 } as const;

class Observed {
  readonly machine = new TestMachine();
  nowMs = 0;
  readonly broken = new Set<string>();
  private readonly invariant = new LockKinds((name) => () => void this.broken.add(name));

  /** @param forged locks that lease 3 is said to have been granted */
  run(commands: Command[], forged: readonly string[] = []): this {
    const result = this.machine.run(grant(1), grant(2), grant(3), ...commands);
    const grants = forged.map((name) => ({
      space: 'locks' as const,
      name,
      leaseId: lease(3),
      caller: 'c',
      fencingToken: revision(9),
    }));
    const command = encodeCommandBatch({ origin: { type: 'none' }, commands });
    const entry = {
      node: nodeId('n1'),
      index: logIndex(1),
      term: term(1),
      stateHash: null,
      isFirst: true,
      nowMs: this.nowMs,
    };
    this.invariant.applied({ ...entry, command, result: { ...result, grants: [...result.grants, ...grants] } });
    return this;
  }
}

describe('the invariants of the lock kinds', () => {
  it.each([
    ['writerExclusion', [lockEnter('a', 1), lockEnter('a', 3, { mode: 'shared' })]],
    ['lockOrder', [lockEnter('a', 1, { mode: 'shared' }), lockEnter('a', 2), lockEnter('a', 3, { mode: 'shared' })]],
    ['semaphoreCapacity', [lockEnter('a', 1, POOL), lockEnter('a', 3, POOL)]],
    ['allOrNothing', [lockEnter('b', 1), lockEnter('a b', 3)]],
  ])('%s reports a wrong grant', (name, commands) => {
    expect([...new Observed().run(commands).broken]).toEqual([]);
    expect([...new Observed().run(commands, ['a']).broken]).toEqual([name]);
  });

  it('lockDelay counts from an entry that both grants the lock and expires its lease', () => {
    const observed = new Observed().run([lockEnter('a', 1), lockEnter('a', 2, { delayMs: 500 })]);
    observed.run([expire(lease(1)), expire(lease(2))]).nowMs = 500;
    observed.run([...observed.machine.state.leases()].map(({ leaseId }) => expire(leaseId)));
    expect([...observed.broken]).toEqual([]);
  });

  it('lockDelay reports a delay that ends early', () => {
    const observed = new Observed().run([lockEnter('a', 1, { delayMs: 500 })]).run([expire(lease(1))]);
    expect([...observed.broken]).toEqual([]);
    observed.run([...observed.machine.state.leases()].map(({ leaseId }) => expire(leaseId)));
    expect([...observed.broken]).toEqual(['lockDelay']);
  });
});
