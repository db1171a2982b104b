import { atOnce } from '@latchkey/scheduler/steps';
import { describe, expect, it } from 'vitest';
import { ADMIN_ROLE } from '../auth/command-types.js';
import { encodeCommandBatch } from '../codec/command-batch-codec.js';
import { CURRENT_BEHAVIOUR } from '../migrations/behaviour-flags.js';
import type { Command, CommandOrigin } from '../commands.js';
import { SECTIONS } from '../rows/state-rows.js';
import {
  del,
  delPrefix,
  enter,
  evict,
  grant,
  lease,
  leave,
  put,
  readPrefix,
  revoke,
  txn,
} from '../test-support/commands.js';
import { lockEnter, lockLeave, timedEnter } from '../test-support/lock-commands.js';
import { after, previewOf, retime } from '../test-support/previews.js';
import { rowsOf } from '../test-support/row-store.js';
import { issue } from '../test-support/secured-machine.js';
import { TestMachine } from '../test-support/test-machine.js';
import { LeasePreview, PREVIEW_SECTIONS } from './lease-preview.js';
import { QueueActivity } from './queue-activity.js';

const [SESSION, HOLD] = [lease(1), lease(11)];
const KEY = `locks/a/${SESSION}`;
const ELECTION_KEY = `elections/a/${SESSION}`;
const OWN = { leaseId: SESSION };
const UP_TO_LOCKS: Command = { ...delPrefix(''), range: { start: '', end: 'locks' } };
const REPEATABLE: CommandOrigin = { type: 'idempotencyKey', idempotencyKey: 'k' };
const ENABLE_AUTH: Command = {
  type: 'authIssue',
  reason: 'enable',
  credential: 'admin',
  identity: 'admin',
  roles: [ADMIN_ROLE],
  ttlMs: 0,
  force: false,
  node: '',
};

const overrun = (caller: string | undefined): Command => ({ type: 'lockOverrun', name: 'a', leaseId: SESSION, caller });
const timesOf = (preview: LeasePreview, id = SESSION): unknown[] => [preview.ttlMsOf(id), preview.leastMsOf(id)];

function following(...saved: Command[]): { machine: TestMachine; preview: LeasePreview } {
  const machine = new TestMachine();
  machine.run(...saved);
  return { machine, preview: previewOf(machine) };
}

describe('the grant with token 2, in the checkpoint or in the tail', () => {
  it.for<[string, Command, Command[], boolean]>([
    ['a lock', lockEnter('a', 1), [], true],
    ['a lock that a cancelled wait names', lockEnter('a', 1), [lockLeave('a', 1, 'c', true)], true],
    ['a lock that another caller leaves', lockEnter('a', 1), [lockLeave('a', 1, 'd')], true],
    ['a lock that is released', lockEnter('a', 1), [lockLeave('a', 1)], false],
    ['a lock that reaches its limit', lockEnter('a', 1), [overrun('c')], false],
    ['a plain lock that reaches its limit', enter('a', 1), [overrun(undefined)], false],
    ['a lock that a timed hold may take over', lockEnter('a', 1), [timedEnter('a', 1, 11)], false],
    ['a put into a queue', put(KEY, '', OWN), [], true],
    ['a put into an election', put(ELECTION_KEY, '', OWN), [], true],
    ['a put into an election that is detached', put(ELECTION_KEY, '', OWN), [put(ELECTION_KEY, '')], false],
    ['an unpadded key that is deleted', put('locks/a/1', '', OWN), [del('locks/a/1')], false],
    ['an entry whose value changes', enter('a', 1), [put(KEY, '', { keepLease: true })], true],
    ['an entry that is only read', enter('a', 1), [txn([], [readPrefix('')])], true],
    ['an entry that a failed transaction deletes', enter('a', 1), [txn([], [], [del(KEY)])], false],
    [
      'an entry that a checked write deletes',
      enter('a', 1),
      [{ type: 'schemaChecked', schemaRevision: 0, verdict: 'valid', command: txn([], [del(KEY)]) }],
      false,
    ],
    ['a plain key of the lease', put('plain', '', OWN), [], false],
    ['the key of another lease', put(`locks/a/${lease(2)}`, '', OWN), [], false],
  ])('is judged for %s', ([, taking, tail, isKept]) => {
    expect(after([grant(1), taking], tail).keeps(SESSION, [2])).toBe(isKept);
    expect(after([], [grant(1), taking, ...tail]).keeps(SESSION, [2])).toBe(isKept);
  });

  it.for<[Command[], boolean]>([
    [[], true],
    [[lockLeave('b', 1)], false],
  ])('of two locks at once is kept only with both, after %j', ([tail, isKept]) => {
    expect(after([grant(1), lockEnter('a b', 1)], tail).keeps(SESSION, [2])).toBe(isKept);
    expect(after([grant(1), lockEnter('b c', 1)], tail).keeps(SESSION, [2])).toBe(isKept);
  });

  it('of a timed hold belongs to the hold, and not to its session', () => {
    const taking = [grant(1), timedEnter('a', 1, 11)];
    for (const preview of [after(taking, []), after([], taking)])
      expect([preview.keeps(HOLD, [2]), preview.keeps(SESSION, [2]), preview.isHold(lease(9))]).toEqual([
        true,
        false,
        false,
      ]);
  });

  it('of a timed hold is not taken for that of a later lock of its session', () => {
    expect(after([grant(1)], [timedEnter('a', 1, 11), lockEnter('b', 1)]).keeps(SESSION, [2])).toBe(false);
  });

  it('is no plain key of a timed hold, and no entry that the hold has left itself', () => {
    const held = [grant(1), timedEnter('a', 1, 11), put('plain', '', { leaseId: HOLD }), enter('b', 11)];
    const preview = after(held, [leave('b', 11)]);
    expect([2, 3, 4].map((token) => preview.keeps(HOLD, [token]))).toEqual([true, false, false]);
  });

  it('is not vouched for beside more grants than the lease has asked for, or after its deletion', () => {
    const preview = after([grant(1)], [enter('a', 1)]);
    expect([[], [2, 2], [2, 3]].map((tokens) => preview.keeps(SESSION, tokens))).toEqual([true, true, false]);
    expect(after([grant(1), enter('a', 1), leave('a', 1)], []).keeps(SESSION, [2])).toBe(false);
  });

  it.for([
    [1_000, true],
    [1_001, false],
  ] as const)('after %i other locks were released by force is kept: %s', ([count, isKept]) => {
    const tail = Array.from({ length: count }, () => evict('other'));
    const { machine, preview } = following(grant(1), enter('a', 1));
    while (tail.length > 0) machine.run(...tail.splice(0, 100));
    expect(preview.keeps(SESSION, [2])).toBe(isKept);
  });
});

describe('a timed hold', () => {
  it.for<[Command, boolean, number | null]>([
    [delPrefix('other/'), false, 5_000],
    [evict('other'), true, null],
  ])('of the checkpoint, after %j, needs its keys to be loaded: %s', ([command, needsKeys, leastMs]) => {
    const machine = new TestMachine();
    machine.run(grant(1), timedEnter('a', 1, 11));
    const preview = previewOf(machine, false);
    machine.run(command);
    expect([HOLD, SESSION, lease(9)].map((id) => preview.needsQueueKeys(id))).toEqual([needsKeys, false, false]);
    expect(preview.leastMsOf(HOLD)).toBe(leastMs);
  });

  it('is not judged by a part of the keys', () => {
    const [machine, twin] = [new TestMachine(), new TestMachine()];
    for (const each of [machine, twin]) each.run(grant(1), timedEnter('a b', 1, 11));
    const [preview, rows] = [previewOf(machine, false), rowsOf(twin.state)];
    machine.run(evict('b'));
    const steps = preview.addQueueKeys(rows.filter(({ key }) => key[0] === SECTIONS.versions));
    expect(new Set(Array.from(steps, () => preview.leastMsOf(HOLD)))).toEqual(new Set([null]));
  });

  it.for<[string, Command[], Command[], unknown[]]>([
    ['entered twice', [], [timedEnter('a', 1, 11), timedEnter('a', 1, 11)], [5_000, 5_000]],
    ['entered with two TTLs', [], [timedEnter('a', 1, 11), timedEnter('a', 1, 11, 3_000)], [null, null]],
    ['also granted as a lease', [], [grant(11, 5_000), timedEnter('a', 1, 11)], [null, null]],
    ['entered again after an eviction', [], [timedEnter('a', 1, 11), evict('a'), timedEnter('a', 1, 11)], [null, null]],
    [
      'of the checkpoint, evicted and entered again',
      [timedEnter('a', 1, 11)],
      [evict('a'), timedEnter('a', 1, 11)],
      [null, null],
    ],
    [
      'extended, and entered again',
      [],
      [timedEnter('a', 1, 11), retime(11, 9_000), timedEnter('a', 1, 11)],
      [null, 5_000],
    ],
    ['beside a deletion of other queues', [], [timedEnter('a', 1, 11), UP_TO_LOCKS], [5_000, 5_000]],
    ['retimed before it began', [], [retime(11, 1_000), timedEnter('a', 1, 11)], [null, null]],
    ['shortened twice, perhaps', [timedEnter('a', 1, 11)], [retime(11, 2_000, 9), retime(11, 3_000, 9)], [null, 2_000]],
  ])('is judged if it is %s', ([, saved, tail, times]) => {
    expect(timesOf(after([grant(1), ...saved], tail), HOLD)).toEqual(times);
  });

  it('counts among the leases as soon as it is entered, unless it has ended', () => {
    const started = [grant(1), timedEnter('a', 1, 11), timedEnter('b', 1, 12), revoke(12), timedEnter('b', 1, 12)];
    expect(after([], started).reader.leaseCount).toBe(2);
    expect([...after([], [grant(2), revoke(2), ...started]).renewable()]).toEqual([SESSION, HOLD]);
    expect([HOLD, lease(12)].map((id) => after([], started).isHold(id))).toEqual([true, false]);
  });

  it('counts among the leases if its entry is the last of the tail', () => {
    expect(after([grant(1)], [timedEnter('a', 1, 11)]).reader.leaseCount).toBe(2);
  });

  it('is listed as renewable exactly if its TTL is given, whichever is asked first', () => {
    const preview = after([], [timedEnter('a', 1, 11)]);
    expect([...preview.renewable()].includes(HOLD)).toBe(preview.ttlMsOf(HOLD) !== null);
  });
});

describe('a command that may be a repeat without effect', () => {
  it('leaves the lower of two TTLs certain', () => {
    const { machine, preview } = following(grant(1));
    machine.apply(REPEATABLE, [retime(1, 20_000), grant(2)]);
    expect([timesOf(preview), timesOf(preview, lease(2))]).toEqual([
      [null, 10_000],
      [10_000, 10_000],
    ]);
  });

  it('leaves nothing certain if it changes more than a TTL', () => {
    const { machine, preview } = following(grant(1));
    machine.apply(REPEATABLE, [{ type: 'leaseRenew', leaseId: SESSION }]);
    expect(timesOf(preview)).toEqual([null, null]);
  });
});

describe('with authentication', () => {
  it('a new TTL is certain only for a lease with an owner, since rights to its keys decide otherwise', () => {
    const { machine, preview } = following(grant(1), ENABLE_AUTH);
    machine.apply({ type: 'none', credential: 'admin' }, [grant(2), retime(1, 20_000), retime(2, 20_000)]);
    expect([timesOf(preview), timesOf(preview, lease(2))]).toEqual([
      [null, 10_000],
      [20_000, 20_000],
    ]);
  });

  it('a timed hold that is refused leaves no lease, even if its token is issued later', () => {
    const { machine, preview } = following(grant(1), ENABLE_AUTH);
    machine.apply({ type: 'none', credential: 't:late' }, [timedEnter('a', 1, 11)]);
    machine.apply({ type: 'none', credential: 'admin' }, [issue('late', { roles: ['admin'] })]);
    expect([preview.reader.auth.stored('t:late')?.identity, ...timesOf(preview, HOLD)]).toEqual(['late', null, null]);
  });

  it('a grant that is refused leaves no lease, however often it comes', () => {
    const { machine, preview } = following(ENABLE_AUTH);
    machine.apply({ type: 'none', credential: 'unknown' }, [grant(1), grant(1)]);
    expect(timesOf(preview)).toEqual([null, null]);
  });
});

describe('a preview', () => {
  it('starts empty without a checkpoint', () => {
    const preview = new LeasePreview();
    atOnce(preview.restore([]));
    expect(preview.reader.leaseCount).toBe(0);
  });

  it('restores many leases in several steps', () => {
    const machine = new TestMachine();
    for (let at = 0; at < 600; at += 100)
      machine.run(...Array.from({ length: 100 }, (_, more) => grant(1 + at + more)));
    const preview = new LeasePreview();
    const rows = rowsOf(machine.state).filter(({ key }) => PREVIEW_SECTIONS.includes(key[0] ?? 0));
    expect([[...preview.restore(rows)].length, preview.reader.leaseCount]).toEqual([2, 600]);
  });

  it('remembers a bounded number of releases by force', () => {
    const queues = new QueueActivity();
    for (let count = 0; count < 2_000; count += 1) queues.cleared({ start: 'locks/', end: null });
    expect(queues.clearedCount).toBe(1_001);
  });

  it('vouches for nothing after a damaged entry of a version that it knows', () => {
    const preview = after([grant(1)], []);
    const command = encodeCommandBatch({ origin: { type: 'none' }, commands: [grant(2)] }, CURRENT_BEHAVIOUR);
    preview.follow({ term: 1, proposedAtMs: 0, command: command.subarray(0, -1) });
    expect(timesOf(preview)).toEqual([null, null]);
  });
});
