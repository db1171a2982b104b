import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { key } from '../ids.js';
import type { Outcome } from '../outcomes.js';
import { del, enter, evict, grant, lease, leave, revoke } from '../test-support/commands.js';
import { expire, lockEnter, lockLeave } from '../test-support/lock-commands.js';
import { drains, holds, type NaiveRequest } from '../test-support/naive-locks.js';
import { RowStore } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import type { EndReason } from './hold.js';
import type { LockTerms } from './command-types.js';
import { queueKey } from './queue-key.js';

const RUNS = 60;
const NAMES = ['a', 'b', 'c'];
const ENDINGS = ['release', 'cancel', 'evict', 'delete', 'expire', 'revoke', 'restart'] as const;

/** `terms` null: a plain lock. */
type Kind = { readonly names: string; readonly terms: Partial<LockTerms> | null };
type Entering = Kind & { readonly client: number; readonly wait: boolean; readonly isNested: boolean };

const kind = (terms: fc.Arbitrary<Kind['terms']>, names: readonly string[] = NAMES): fc.Arbitrary<Kind> =>
  fc.record({ names: fc.constantFrom(...names), terms });
const plain = kind(fc.constant(null));
const readWrite = kind(fc.record({ mode: fc.constantFrom('shared', 'shared', 'exclusive') }));
const semaphore = kind(
  fc.record({
    mode: fc.constant('semaphore'),
    permits: fc.constantFrom(3, 3, 3, 4),
    weight: fc.integer({ min: 1, max: 3 }),
  }),
);
const several = kind(fc.constant({}), ['a b', 'b a', 'c b', 'a c', 'a b c', 'c']);
const delayed = fc
  .oneof(readWrite, semaphore, several)
  .map(({ names, terms }) => ({ names, terms: { ...terms, delayMs: 500 } }));

const keyOf = ({ leaseId, caller }: NaiveRequest, name: string): string =>
  queueKey({ space: 'locks', name, leaseId, caller: caller ?? undefined });

/** Runs each step on the model, on a machine, and on a twin that is restored from its checkpoints. */
class Comparison {
  readonly machine = new TestMachine();
  readonly twin = new TestMachine();
  readonly store = new RowStore();
  readonly leases = [1, 2, 3];
  readonly ended: string[] = [];
  requests: NaiveRequest[] = [];

  constructor() {
    for (const number of this.leases) this.run(grant(number));
  }

  run(command: Command): Outcome {
    const outcome = this.machine.do(command);
    expect(this.twin.do(command).type).toBe(outcome.type);
    return outcome;
  }

  enter({ names, terms, client, wait, isNested }: Entering): void {
    const { requests } = this;
    const number = this.leases[client] ?? 0;
    const own = requests.filter(({ leaseId }) => leaseId === lease(number));
    if (terms === null && own.some((each) => each.caller === null && each.names[0] === names)) return;
    const outer = isNested && terms !== null ? own.findLast((each) => holds(each, requests)) : undefined;
    const token = this.machine.state.revision + 1;
    const command = lockEnter(names, number, {
      ...terms,
      wait,
      caller: `c${token}`,
      chain: outer === undefined ? [] : [...outer.chain, outer.token],
    });
    const request = { ...command, caller: terms === null ? null : command.caller, token, isDelayed: false };
    const expected = this.expectedOutcome(request, wait);
    expect(this.run(terms === null ? enter(names, number, { wait }) : command).type).toBe(expected);
    if (expected === 'acquired' || expected === 'queued') requests.push(request);
  }

  expectedOutcome(request: NaiveRequest, wait: boolean): Outcome['type'] {
    const all = [...this.requests, request];
    const semaphores = all.filter(({ names, terms }) => terms.mode === 'semaphore' && names[0] === request.names[0]);
    if (new Set(semaphores.map(({ terms }) => terms.permits)).size > 1) return 'refused';
    if (holds(request, all)) return 'acquired';
    if (!wait) return 'held';
    return drains(all) ? 'queued' : 'deadlock';
  }

  end(ending: (typeof ENDINGS)[number], pick: number): void {
    const { state } = this.twin;
    const request = this.requests[pick % this.requests.length];
    if (ending === 'restart' || request === undefined)
      return void this.store.save(state.takeChanges()).restoreInto(state, { index: state.lastApplied, term: 1 });
    const name = request.names.at(-1) ?? '';
    const number = Number.parseInt(request.leaseId, 16);
    if (ending === 'evict') {
      this.run(evict(name));
      this.remove('forced', (each) => each.names.includes(name) && holds(each, this.requests));
    } else if (ending === 'delete') {
      this.run(del(keyOf(request, name)));
      this.remove('forced', (each) => each === request);
    } else if (ending === 'release' || ending === 'cancel') {
      const isCancel = ending === 'cancel';
      this.run(
        request.caller === null ? leave(name, number, isCancel) : lockLeave(name, number, request.caller, isCancel),
      );
      this.remove(
        'released',
        (each) => each === request && !each.isDelayed && !(isCancel && holds(each, this.requests)),
      );
    } else if (request.isDelayed) {
      const delayLease = state.get(key(keyOf(request, name)))?.leaseId ?? request.leaseId;
      expect(state.lease(delayLease)?.ttlMs).toBe(request.terms.delayMs);
      this.run(expire(delayLease));
      this.remove('expired', ({ leaseId }) => leaseId === request.leaseId);
    } else {
      this.run(ending === 'expire' ? expire(request.leaseId) : revoke(number));
      this.remove(`${ending}d`, ({ leaseId }) => leaseId === request.leaseId);
      this.leases[this.leases.indexOf(number)] = number + this.leases.length;
      this.run(grant(number + this.leases.length));
    }
  }

  remove(reason: EndReason, isGone: (request: NaiveRequest) => boolean): void {
    this.requests = this.requests.filter((request) => {
      if (!isGone(request)) return true;
      if (request.isDelayed || !holds(request, this.requests)) return false;
      this.ended.push(...request.names.map((name) => `${name} ${request.token} ${reason}`));
      request.isDelayed = reason === 'expired' && request.terms.delayMs > 0;
      return request.isDelayed;
    });
  }

  check(): void {
    const { requests } = this;
    const expected = NAMES.map((name) =>
      requests.filter(({ names }) => names.includes(name)).map((each) => `${each.token} ${holds(each, requests)}`),
    );
    for (const { state } of [this.machine, this.twin]) {
      expect(
        NAMES.map((name) =>
          state.queue('locks', name).map(({ record, holding }) => `${record.createRevision} ${holding}`),
        ),
      ).toEqual(expected);
      expect(state.keyCount).toBe(expected.flat().length);
    }
  }

  checkHistory(): void {
    const [history = [], twinHistory] = [this.machine, this.twin].map(({ state }) =>
      NAMES.flatMap((name) => state.lockHistory.holds(name)).map((hold) => ({ ...hold, content: null })),
    );
    expect(
      history.map(({ entryId, fencingToken, reason }) => `${entryId.name} ${fencingToken} ${reason}`).sort(),
    ).toEqual(this.ended.sort());
    expect(twinHistory).toEqual(history);
    expect(this.twin.state.stateHash).toBe(this.machine.state.stateHash);
  }
}

describe('holders, deadlocks and history match a naive model, also after a restart', () => {
  it.each([
    ['read/write locks', readWrite],
    ['semaphores', semaphore],
    ['lockAll', fc.oneof(several, plain)],
    ['lock delays', fc.oneof(delayed, plain)],
    ['all kinds on the same names', fc.oneof(plain, readWrite, semaphore, several, delayed)],
  ])('for %s', async (_, kinds) => {
    const how = fc.record({
      client: fc.nat(2),
      wait: fc.constantFrom(true, true, true, false),
      isNested: fc.boolean(),
    });
    const entering = fc.tuple(kinds, how).map(([what, options]): Entering => ({ ...what, ...options }));
    const step = fc.oneof(entering, fc.record({ ending: fc.constantFrom(...ENDINGS), pick: fc.nat(20) }), entering);
    const property = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const comparison = new Comparison();
      for (const each of steps) {
        if ('ending' in each) comparison.end(each.ending, each.pick);
        else comparison.enter(each);
        comparison.check();
      }
      comparison.checkHistory();
    });
    await fc.assert(property, { numRuns: RUNS });
  });
});
