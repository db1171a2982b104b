import { describe, expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { leaseId } from '../ids.js';
import { MAX_KEY_BYTES, MAX_LEASE_TTL_MS, MAX_VALUE_BYTES, MIN_LEASE_TTL_MS } from '../limits.js';
import { del, enter, evict, grant, lease, leave, put, txn } from '../test-support/commands.js';
import { expire, lockEnter, lockLeave, timedEnter } from '../test-support/lock-commands.js';
import { TestMachine } from '../test-support/test-machine.js';
import { MAX_CHAIN_TOKENS, MAX_LOCK_DELAY_MS, MAX_PERMITS, type LockTerms } from './command-types.js';

type Row = readonly [what: string, lastOutcome: string, commands: readonly Command[]];

const READ = { mode: 'shared' } as const;
const DELAY = { delayMs: 1_000 };
const TRY = { wait: false };
const permits = (weight: number, of = 3) => ({ mode: 'semaphore', weight, permits: of }) as const;
const end = (hold: number): Command => ({ type: 'timedEnd', leaseId: lease(hold) });
const longName = (more: number): string => 'n'.repeat(MAX_KEY_BYTES - `locks//${lease(1)}`.length + more);
const largeValue = (more: number): { value: Uint8Array } => ({ value: new Uint8Array(MAX_VALUE_BYTES + more) });

function timedWith(terms: Partial<LockTerms>): Command {
  const request = lockEnter('a', 1, terms);
  return { ...request, type: 'timedEnter', terms: { ...request.terms, ttlMs: 500 }, holdId: lease(11) };
}

function after(commands: readonly Command[]): { machine: TestMachine; last: string | undefined } {
  const machine = new TestMachine();
  machine.run(grant(1), grant(2), grant(3), grant(4));
  const outcomes = commands.map((command) => machine.do(command));
  const texts = outcomes.map((each) =>
    'code' in each ? each.code : 'cycle' in each ? `cycle ${each.cycle.join(' ')}` : each.type,
  );
  return { machine, last: texts.at(-1) };
}

it.each<readonly [string, string, (beyond: number) => Command]>([
  ['name', 'TOO_LARGE', (beyond) => enter(longName(beyond), 1)],
  ['second name', 'TOO_LARGE', (beyond) => lockEnter(`a ${longName(beyond - '.c'.length)}`, 1)],
  ['value', 'TOO_LARGE', (beyond) => ({ ...lockEnter('a', 1), ...largeValue(beyond) })],
  ['plain value', 'TOO_LARGE', (beyond) => ({ ...enter('a', 1), ...largeValue(beyond) })],
  ['permits', 'MALFORMED', (beyond) => lockEnter('a', 1, permits(1, MAX_PERMITS + beyond))],
  ['permits of a mutex', 'MALFORMED', (beyond) => lockEnter('a', 1, { permits: 1 + beyond })],
  ['shortest delay', 'MALFORMED', (beyond) => lockEnter('a', 1, { delayMs: MIN_LEASE_TTL_MS - beyond })],
  ['longest delay', 'MALFORMED', (beyond) => lockEnter('a', 1, { delayMs: MAX_LOCK_DELAY_MS + beyond })],
  ['shortest hold', 'MALFORMED', (beyond) => timedEnter('a', 1, 11, MIN_LEASE_TTL_MS - beyond)],
  ['longest hold', 'MALFORMED', (beyond) => timedEnter('a', 1, 11, MAX_LEASE_TTL_MS + beyond)],
  [
    'call chain',
    'MALFORMED',
    (beyond) => lockEnter('a', 1, { chain: Array.from({ length: MAX_CHAIN_TOKENS + beyond }, () => 1) }),
  ],
])('grants a request at the limit of its %s, and beyond it gives %s', (_what, code, make) => {
  expect([0, 1].map((beyond) => after([make(beyond)]).last)).toEqual(['acquired', code]);
});

const NEW: readonly Row[] = [
  [
    'after a waiter for a timed hold has left',
    'acquired',
    [enter('a', 3), timedEnter('a', 1, 11), lockLeave('a', 1), leave('a', 3), enter('a', 2)],
  ],
  ['for a timed read lock', 'MALFORMED', [timedWith(READ)]],
  ['for a timed lock with a delay', 'MALFORMED', [timedWith(DELAY)]],
  ['without a name', 'MALFORMED', [{ ...lockEnter('a', 1), names: [] }]],
  ['with an empty name', 'MALFORMED', [lockEnter('', 1)]],
  ['with an empty plain name', 'MALFORMED', [enter('', 1)]],
  ['without a lease', 'LEASE_NOT_FOUND', [lockEnter('a', 9)]],
  ['for a plain lock without a lease', 'LEASE_NOT_FOUND', [enter('a', 9)]],
  ['beside its own plain lock', 'LOCK_TERMS_DIFFER', [enter('a', 1), lockEnter('a', 1, { caller: '0' })]],
  ['beside the plain lock of another caller', 'queued', [enter('a', 1), lockEnter('a', 1)]],
  [
    'to read beside a reader',
    'acquired',
    [lockEnter('a', 1, READ), lockEnter('a', 2, { ...READ, ...TRY, caller: '0' })],
  ],
  [
    'to read behind a waiting writer',
    'held',
    [lockEnter('a', 1, READ), enter('a', 2), lockEnter('a', 3, { ...READ, ...TRY })],
  ],
  ['for a permit beside a reader', 'queued', [lockEnter('a', 1, READ), lockEnter('a', 2, permits(1))]],
  ['to read beside a permit', 'queued', [lockEnter('a', 1, permits(1)), lockEnter('a', 2, READ)]],
  ['for the last permit', 'acquired', [lockEnter('a', 1, permits(2)), lockEnter('a', 2, permits(1))]],
  [
    'for one more, after a waiter has left',
    'queued',
    [lockEnter('a', 1, permits(2)), enter('a', 3), leave('a', 3), lockEnter('a', 2, permits(2))],
  ],
  [
    'for released permits',
    'acquired',
    [lockEnter('a', 1, permits(2)), lockEnter('a', 2, permits(1)), lockLeave('a', 1), lockEnter('a', 3, permits(2))],
  ],
  [
    'with another count of permits',
    'PERMITS_MISMATCH',
    [lockEnter('a', 1, permits(1)), lockEnter('a', 2, permits(1, 4))],
  ],
  [
    'with another count, once the first has left',
    'queued',
    [enter('a', 3), lockEnter('a', 1, permits(1)), lockLeave('a', 1), lockEnter('a', 2, permits(1, 4))],
  ],
  ['for one of several released locks', 'acquired', [lockEnter('b a', 1), lockLeave('a', 1), enter('b', 2)]],
  [
    'after the expiry of a holder without a delay',
    'acquired',
    [lockEnter('a', 1), put('k', 'v', { leaseId: lease(1) }), expire(lease(1)), enter('a', 2)],
  ],
  [
    'after the expiry of a waiter with a delay',
    'acquired',
    [enter('a', 3), lockEnter('a', 1, DELAY), expire(lease(1)), leave('a', 3), enter('a', 2)],
  ],
];

const REPEATED: readonly Row[] = [
  ['as it was', 'queued', [enter('b', 2), lockEnter('a b', 1), lockEnter('b a', 1)]],
  ['without waiting', 'held', [enter('a', 2), lockEnter('a', 1), lockEnter('a', 1, TRY)]],
  ['without waiting, by the holder', 'acquired', [lockEnter('a', 1), lockEnter('a', 1, TRY)]],
  ['with a name more', 'LOCK_TERMS_DIFFER', [lockEnter('a', 1), lockEnter('a b', 1)]],
  ['with another name', 'LOCK_TERMS_DIFFER', [lockEnter('a b', 1), lockEnter('a c', 1)]],
  ['with another mode', 'LOCK_TERMS_DIFFER', [lockEnter('a', 1), lockEnter('a', 1, permits(1))]],
  ['with another weight', 'LOCK_TERMS_DIFFER', [lockEnter('a', 1, permits(1)), lockEnter('a', 1, permits(2))]],
  ['with other permits', 'PERMITS_MISMATCH', [lockEnter('a', 1, permits(1)), lockEnter('a', 1, permits(1, 4))]],
  ['with another delay', 'LOCK_TERMS_DIFFER', [lockEnter('a', 1), lockEnter('a', 1, DELAY)]],
  ['with another TTL', 'LOCK_TERMS_DIFFER', [timedEnter('a', 1, 11), timedEnter('a', 1, 11, 6_000)]],
  ['with the same hold', 'acquired', [timedEnter('a', 1, 11), timedEnter('a', 1, 11)]],
  ['with another hold', 'LOCK_TERMS_DIFFER', [timedEnter('a', 1, 11), timedEnter('a', 1, 12)]],
  [
    'with a hold that was given up',
    'LEASE_EXISTS',
    [enter('a', 2), timedEnter('a', 1, 11), end(11), leave('a', 2), timedEnter('a', 1, 11)],
  ],
];

/** Each request in a row gets the next token, from 2 on. */
const NESTED: readonly Row[] = [
  [
    'in a cycle that another holder of a permit will break',
    'queued',
    [
      lockEnter('a', 1, permits(1, 2)),
      lockEnter('a', 2, permits(1, 2)),
      enter('c', 4),
      enter('b', 3),
      lockEnter('c', 2, { chain: [3] }),
      lockEnter('a', 3, { ...permits(1, 2), chain: [5] }),
      lockEnter('b', 1, { chain: [2] }),
    ],
  ],
  ['for its own lock, behind a waiter', 'cycle a', [enter('a', 1), enter('a', 2), lockEnter('a b', 1, { chain: [2] })]],
  [
    'to read again, behind a writer',
    'cycle a',
    [lockEnter('a', 1, READ), enter('a', 2), lockEnter('a', 1, { ...READ, caller: 'd', chain: [2] })],
  ],
  [
    'for permits that others will free',
    'queued',
    [
      lockEnter('a', 1, permits(1)),
      lockEnter('a', 2, permits(2)),
      lockEnter('a', 3, permits(2)),
      lockEnter('a', 1, { ...permits(2), caller: 'd', chain: [2] }),
    ],
  ],
  [
    'for permits that only it can free',
    'cycle a',
    [lockEnter('a', 1, permits(2)), lockEnter('a', 1, { ...permits(2), caller: 'd', chain: [2] })],
  ],
  [
    'behind a request that also needs its lock',
    'cycle b a',
    [enter('a', 1), lockEnter('a b', 2), lockEnter('b', 1, { chain: [2] })],
  ],
  [
    'for a lock whose holder has stopped waiting',
    'queued',
    [
      enter('a', 1),
      enter('b', 2),
      lockEnter('a', 2, { chain: [3] }),
      lockLeave('a', 2),
      lockEnter('b', 1, { chain: [2] }),
    ],
  ],
  [
    'for a lock whose token another lease names',
    'queued',
    [enter('a', 1), enter('b', 2), lockEnter('a', 3, { chain: [3] }), lockEnter('b', 1, { chain: [2] })],
  ],
  [
    'for a lock whose holder waits for it and another',
    'cycle b a',
    [
      enter('a', 1),
      enter('b', 2),
      enter('c', 3),
      lockEnter('c', 2, { chain: [3] }),
      lockEnter('a', 2, { chain: [3] }),
      lockEnter('b', 1, { chain: [2] }),
    ],
  ],
];

describe.each([
  ['a new request', NEW],
  ['a request that is repeated', REPEATED],
  ['a nested request', NESTED],
])('%s', (_group, rows) => {
  it.each(rows)('%s: %s', (_what, outcome, commands) => expect(after(commands).last).toBe(outcome));
});

it.each([end(11), evict('a')])('starts a timed hold only once it has all its locks, and ends it by $type', (ending) => {
  const request = timedEnter('a b', 1, 11);
  const { machine } = after([enter('b', 2), request, request, leave('b', 2)]);
  expect(machine.state.lease(lease(11))).toBeNull();
  machine.run(request, expire(lease(1)));
  expect(machine.do(enter('b', 3))).toMatchObject({ type: 'queued' });
  machine.do(ending);
  expect([machine.state.lease(lease(11)), machine.do(enter('b', 3)).type]).toEqual([null, 'acquired']);
});

it('frees the locks of an expired holder when one lease for their delay has expired too', () => {
  const { machine } = after([lockEnter('a b', 1, DELAY)]);
  const granted = machine.run(expire(lease(1))).leaseChanges.filter(({ type }) => type === 'granted');
  expect(granted).toMatchObject([{ ttlMs: DELAY.delayMs }]);
  machine.run(...granted.map(({ leaseId }) => expire(leaseId)));
  expect(machine.do(lockEnter('a b', 2))).toMatchObject({ type: 'acquired' });
});

it('counts a lock delay under the same lease in every build, and under another if that id is taken', () => {
  const delayLease = (...before: Command[]): unknown =>
    after([...before, lockEnter('a', 1, DELAY), expire(lease(1))]).machine.state.queue('locks', 'a')[0]?.record.leaseId;
  const usual = leaseId('75df8211b198a8a9');
  expect(delayLease()).toBe(usual);
  expect(delayLease({ type: 'leaseGrant', leaseId: usual, ttlMs: 500 })).not.toBe(usual);
});

it.each([
  ['mode', lockEnter('a', 1), lockEnter('a', 1, READ)],
  ['weight', lockEnter('a', 1, permits(1)), lockEnter('a', 1, permits(2))],
  ['permits', lockEnter('a', 1, permits(1)), lockEnter('a', 1, permits(1, 4))],
  ['delay', lockEnter('a', 1), lockEnter('a', 1, DELAY)],
  ['call chain', lockEnter('a', 1, { chain: [7] }), lockEnter('a', 1, { chain: [8] })],
  ['TTL', timedEnter('a', 1, 11), timedEnter('a', 1, 11, 6_000)],
  ['abandoned hold', end(11), end(12)],
])('has the %s of a request in the state hash', (_what, ...commands) => {
  const [one, other] = commands.map((command) => after([enter('a', 2), command]).machine.state.stateHash);
  expect(one).not.toBe(other);
});

it('ends a timed hold once, and keeps no trace of a repeated end', () => {
  const [one, other] = [11, 12].map((repeated) => {
    const { machine } = after([timedEnter('a', 1, 11), end(12)]);
    expect(machine.run(end(11), end(repeated)).outcomes).toMatchObject([{ left: true }, { left: false }]);
    return machine.state.stateHash;
  });
  expect(one).toBe(other);
});

it('keeps the lease of a waiter for a timed hold that leaves beside another hold', () => {
  const { machine } = after([timedEnter('a', 2, 12), timedEnter('a', 1, 11), lockLeave('a', 1)]);
  expect(machine.state.lease(lease(1))).not.toBeNull();
});

it('releases several locks in the order of their names, whichever the release names', () => {
  const { machine } = after([lockEnter('b a', 1), enter('b', 2), enter('a', 3)]);
  expect(machine.run(lockLeave('b', 1)).grants.map(({ name }) => name)).toEqual(['a', 'b']);
});

it('grants nothing to a request that loses one key in the revision that frees its other lock', () => {
  const { machine } = after([enter('a', 1), enter('b', 1), lockEnter('a b', 2)]);
  expect(machine.run(txn([], [del(`locks/a/${lease(2)}.c`), del(`locks/b/${lease(1)}`)])).grants).toEqual([]);
});
