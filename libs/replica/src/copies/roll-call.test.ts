import { expect, it } from 'vitest';
import type { ListedProcess, RosterView } from '../ports/roster.js';
import { RollCall } from './roll-call.js';

const listed = (id: string, fields: Partial<ListedProcess> = {}): ListedProcess => ({
  id,
  name: id,
  contact: { addresses: [], publicKey: id },
  build: { version: '0', maxClusterVersion: 9 },
  state: 'standby',
  reachesActive: true,
  heartbeat: '1',
  ...fields,
});
const viewOf = (...processes: ListedProcess[]): RosterView => ({ owner: 'a', unlistedHeartbeat: null, processes });

/** A process that has seen these rosters at home, a second apart, and has then compared another place. */
function afterSeeing(...views: readonly RosterView[]): RollCall {
  const rollCall = new RollCall();
  rollCall.compared('old');
  for (const [second, view] of views.entries()) rollCall.take(view, 'store', second * 1_000);
  rollCall.compared('new');
  return rollCall;
}

const QUESTION = { place: 'new', storeId: 'store', change: 'server', isLossKnown: false } as const;
const PAIR = viewOf(listed('a'), listed('b'));
const WITH_THIRD = viewOf(listed('a'), listed('b'), listed('c', { heartbeat: null }));

it.each([
  ['has seen leave', [WITH_THIRD, PAIR], 'all'],
  ['has never seen', [PAIR], 'some'],
] as const)('judges a peer of another process that this one %s', (_what, views, witnesses) => {
  const [active, standby] = [afterSeeing(...views), afterSeeing(WITH_THIRD)];
  active.take(viewOf(listed('a', { report: active.report }), listed('b', { report: standby.report })), null, 0);
  expect(active.result(QUESTION)).toMatchObject({ witnesses });
});

it('does not wait for a process that has left the roster at home', () => {
  const rollCall = new RollCall();
  rollCall.compared('old');
  rollCall.take(WITH_THIRD, 'store', 0);
  rollCall.take(viewOf(listed('a', { report: rollCall.report })), 'store', 1_000);
  expect(rollCall.result({ ...QUESTION, place: 'old' })).toMatchObject({ patienceMs: 0 });
});

it('waits for a process that runs under a new id, although its former one has said farewell', () => {
  const own = afterSeeing(PAIR);
  const former = { ...listed('b', { state: 'stopping', heartbeat: null }), id: 'former' };
  own.take(viewOf(listed('a', { report: own.report }), listed('b'), former), null, 0);
  expect(own.result(QUESTION)).toMatchObject({ witnesses: 'some' });
});

it('does not vouch for an owner without standbys', () => {
  const standby = afterSeeing(viewOf(listed('b')));
  standby.take(viewOf(listed('b', { report: standby.report })), null, 0);
  expect(standby.result(QUESTION)).toMatchObject({ witnesses: 'some' });
});

/** Rosters behind a pooler, in which `a` and `b` beat, and `c` has these heartbeats. */
const pooled = (...heartbeats: string[]): RosterView[] =>
  heartbeats.map((heartbeat, index) => {
    const beating = { isPooled: true, heartbeat: `${index}` };
    return viewOf(listed('a', beating), listed('b', beating), listed('c', { isPooled: true, heartbeat }));
  });
const KILLED = pooled('1', '1', '1', '1');
const RESTART = { ...QUESTION, change: 'run' } as const;

/** The roll call of `a`, to which `c` does not report. Nor does `b` if it is null. */
function withoutThird(own: RollCall, other: RollCall | null): RollCall {
  const second = listed('b', other === null ? { heartbeat: null } : { report: other.report });
  own.take(viewOf(listed('a', { report: own.report }), second, listed('c', { heartbeat: null })), null, 9_000);
  return own;
}

it.each([
  ['this process saw stand still', KILLED, pooled('1'), 0],
  ['only another process saw stand still', pooled('1'), KILLED, 0],
  ['was merely late', pooled('1', '1', '1'), pooled('1'), 2_000],
  ['went on again', pooled('1', '1', '1', '1', '2'), pooled('2'), 2_000],
])('after a restart, judges the wait for a pooled heartbeat that %s', (_what, own, other, patienceMs) => {
  const rollCall = withoutThird(afterSeeing(...own), afterSeeing(...other));
  expect(rollCall.result(RESTART)).toMatchObject({ witnesses: 'some', patienceMs });
});

it('still waits for a live process beside a dead one, because it may have seen more', () => {
  expect(withoutThird(afterSeeing(...KILLED), null).result(RESTART)).toMatchObject({ patienceMs: 2_000 });
});

it.each(['server', 'tables'] as const)('still waits for a dead process if locks depend on it: other %s', (change) => {
  const rollCall = withoutThird(afterSeeing(...KILLED), afterSeeing(...KILLED));
  expect(rollCall.result({ ...QUESTION, change })).toMatchObject({ witnesses: 'some', patienceMs: 5_000 });
});

it.each([
  ['had no session', [WITH_THIRD], 0],
  [
    'was silent, but had a session',
    Array.from({ length: 4 }, () => viewOf(listed('a'), listed('b'), listed('c'))),
    2_000,
  ],
])('after a restart, judges the wait for a process that %s', (_what, views, patienceMs) => {
  expect(withoutThird(afterSeeing(...views), afterSeeing(...views)).result(RESTART)).toMatchObject({ patienceMs });
});

it('waits after a known loss only to learn the lineage', () => {
  const patienceOf = (own: RollCall): unknown =>
    withoutThird(own, null).result({ ...QUESTION, isLossKnown: true })?.patienceMs;
  expect([patienceOf(afterSeeing(PAIR)), patienceOf(afterSeeing())]).toEqual([0, 2_000]);
});

it('has no result before a view, and no witnesses of another store', () => {
  const [own, other] = [afterSeeing(PAIR), afterSeeing(PAIR)];
  expect(own.result(QUESTION)).toBeNull();
  expect(withoutThird(own, other).result({ ...QUESTION, storeId: 'other' })).toMatchObject({ witnesses: 'none' });
});

const REPORTED = { report: { place: 'new', from: null } };
const STALE = { report: { place: 'old', from: null } };

it.each<readonly [string, string, readonly Partial<ListedProcess>[]]>([
  ['is not listed', 'some', []],
  ['has a session, but has not compared this place', 'some', [STALE]],
  ['has reported under one of two ids', 'all', [REPORTED, STALE]],
  ['runs, but reports nothing', 'some', [{}]],
  ['has stopped without a report', 'sole', [STALE, { ...STALE, state: 'stopping' }]],
])('keeps through a new session that a peer %s: %s', (_what, witnesses, entries) => {
  const own = afterSeeing(PAIR, PAIR);
  own.take(viewOf(listed('a', { report: own.report }), ...entries.map((each) => listed('b', each))), null, 0);
  own.compared('new');
  expect(own.result(QUESTION)).toMatchObject({ witnesses });
});

it('expects no report from a peer that had stopped, or from the owner of a new store', () => {
  const own = afterSeeing({ ...viewOf(listed('a'), listed('b', { state: 'stopping' })), owner: null });
  expect(own.report.from?.peers).toEqual(['a']);
});

it.each([
  [16, 'all'],
  [17, 'some'],
])('remembers the last 16 peers that it has seen leave: after %i, the witnesses are %s', (count, witnesses) => {
  const crowd = viewOf(...PAIR.processes, ...Array.from({ length: count }, (_, at) => listed(`gone ${at}`)));
  const [own, other] = [afterSeeing(crowd, PAIR), afterSeeing(crowd)];
  own.take(viewOf(listed('a', { report: own.report }), listed('b', { report: other.report })), null, 0);
  expect(own.result(QUESTION)).toMatchObject({ witnesses });
});

it('counts a peer that it has seen leave if that reports after all', () => {
  const [own, other] = [afterSeeing(PAIR, viewOf(listed('a'))), afterSeeing(PAIR)];
  own.take(viewOf(listed('a', { report: own.report }), listed('b', { report: other.report })), null, 0);
  expect(own.result(QUESTION)).toMatchObject({ witnesses: 'all' });
});

it('learns the lineage from the one process that knows the store', () => {
  const own = afterSeeing();
  own.take(
    viewOf(listed('c', STALE), listed('d', REPORTED), listed('a', { report: afterSeeing(PAIR).report })),
    null,
    0,
  );
  expect(own.result(QUESTION)).toMatchObject({ predecessor: 'store' });
});

it.each([
  ['this one has never seen', [PAIR], 0],
  ['only a process without a record of absences knows', [], 2_000],
])('after a restart, judges the wait for a process that %s', (_what, views, patienceMs) => {
  const own = afterSeeing(...views);
  const report = { place: 'new', from: { place: 'old', storeId: 'store', peers: ['a', 'b', 'c'] } };
  own.take(viewOf(listed('a', { report: own.report }), listed('b', { report })), null, 0);
  expect(own.result(RESTART)).toMatchObject({ witnesses: 'some', patienceMs });
});

it.each([
  [2_499, []],
  [2_500, ['a']],
])('of a pooled heartbeat that has stood still for %i ms, reports the absence: %j', (silentMs, absent) => {
  const own = new RollCall();
  for (const nowMs of [0, silentMs]) own.take(viewOf(listed('a', { isPooled: true })), 'store', nowMs);
  own.compared('new');
  expect(own.report.from?.absent).toEqual(absent);
});
