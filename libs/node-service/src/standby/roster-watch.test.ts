import { expect, it } from 'vitest';
import type { ListedProcess, ProcessState, RosterView } from '@latchkey/replica';
import { BEAT_MS, FORGET_MS, LOADING_SILENCE_MS, SILENCE_MS, UNLINKED_SILENCE_MS } from '../options/election-times.js';
import { RosterWatch } from './roster-watch.js';

const viewOf = (state: ProcessState, rest: Partial<ListedProcess> = {}): RosterView => ({
  owner: 'a',
  unlistedHeartbeat: null,
  processes: [
    {
      id: 'a',
      name: 'a',
      contact: { addresses: [], publicKey: 'a' },
      build: { version: '0', maxClusterVersion: 1 },
      state,
      reachesActive: true,
      heartbeat: '1',
      ...rest,
    },
  ],
});

it('counts silence from the end of a load, if the new state shows before the next heartbeat', () => {
  const watch = new RosterWatch();
  watch.take(viewOf('loading'), 0);
  watch.take(viewOf('loading'), SILENCE_MS);
  watch.take(viewOf('active'), 1);
  expect(watch.vacancy(false)).toBeNull();
  watch.take(viewOf('active'), SILENCE_MS);
  expect(watch.vacancy(false)).toBe('the heartbeat of a has stopped');
});

it.for([
  ['standby', 'a has given up its claim'],
  // An entry from before its claim, whose session lingers.
  ['active', null],
] as const)(
  'judges an owner without a session after an outage, whose process is also listed as %s',
  ([state, vacancy]) => {
    const watch = new RosterWatch();
    const view = viewOf('active', { heartbeat: null });
    watch.take({ ...view, processes: [...view.processes, ...viewOf(state, { id: 'other' }).processes] }, null);
    expect(watch.vacancy(true)).toBe(vacancy);
  },
);

it('lets an owner whose session has ended reconnect to a slow database', () => {
  const watch = new RosterWatch();
  watch.take(viewOf('active', { heartbeat: null }), 0);
  expect([watch.vacancy(true), watch.vacancy(false)]).toEqual([null, 'the database session of a has ended']);
});

it('forgets an absent process although the database is late again and again', () => {
  const watch = new RosterWatch();
  const view = viewOf('standby', { heartbeat: null });
  const verdicts = [1, 2, 3, 4].map(() => {
    for (const pausedMs of [null, FORGET_MS / 2]) watch.take(view, pausedMs);
    return view.processes.every((listed) => watch.isObsolete(listed));
  });
  expect(verdicts).toEqual([false, false, false, true]);
});

it.each(['1', null])('replaces an owner whose heartbeat stays %s through many late views, but not one', (heartbeat) => {
  const watch = new RosterWatch();
  const view = viewOf('loading', { heartbeat });
  for (let count = 0; count < FORGET_MS / SILENCE_MS; count += 1) watch.take(view, null, 10 * FORGET_MS);
  expect(watch.vacancy(true)).toBeNull();
  watch.take(view, null, SILENCE_MS);
  expect(watch.vacancy(true)).not.toBeNull();
});

it.for([
  { keepsWriting: false, vacancy: 'the process without standbys has stopped writing' },
  { keepsWriting: true, vacancy: null },
])('judges an owner without standbys through many late views: %o', ({ keepsWriting, vacancy }) => {
  const watch = new RosterWatch();
  watch.take(viewOf('active'), 0);
  let writeCount = 0;
  const takeLateView = () => {
    if (keepsWriting) writeCount += 1;
    watch.take({ owner: 'unlisted', unlistedHeartbeat: String(writeCount), processes: [] }, null, 10 * FORGET_MS);
  };
  for (let count = 0; count < FORGET_MS / SILENCE_MS; count += 1) takeLateView();
  expect(watch.vacancy(true)).toBeNull();
  takeLateView();
  expect(watch.vacancy(true)).toBe(vacancy);
});

it('replaces a pooled owner after one missed heartbeat if its link has ended, unless the database is slow', () => {
  const watch = new RosterWatch();
  const view = viewOf('active', { isPooled: true });
  for (const pausedMs of [0, UNLINKED_SILENCE_MS - 1]) watch.take(view, pausedMs);
  expect(watch.vacancy(false, true)).toBeNull();
  watch.take(view, 1);
  expect([watch.vacancy(false, false), watch.vacancy(true, true)]).toEqual([null, null]);
  expect(watch.vacancy(false, true)).toBe('the link and the heartbeat of a have ended');
});

it.for([
  { isNeeded: true, firstBeat: '0', isObsolete: false },
  { isNeeded: true, firstBeat: '1', isObsolete: true },
  { isNeeded: false, firstBeat: '0', isObsolete: true },
])(
  'keeps a silent pooled process only if it is needed, and was seen running: %o',
  ({ isNeeded, firstBeat, isObsolete }) => {
    const watch = new RosterWatch(() => isNeeded);
    for (const heartbeat of [firstBeat, '1', '1'])
      watch.take(viewOf('active', { isPooled: true, heartbeat }), FORGET_MS);
    expect(watch.view.processes.map((listed) => watch.isObsolete(listed))).toEqual([isObsolete]);
  },
);

it('replaces a pooled owner that crashes while it loads, but not one whose link may have timed out', () => {
  const watch = new RosterWatch();
  const vacancyAfter = (heartbeat: string, silentMs: number, hasLostLink = true): string | null => {
    for (const pausedMs of [0, silentMs]) watch.take(viewOf('loading', { isPooled: true, heartbeat }), pausedMs);
    return watch.vacancy(false, hasLostLink);
  };
  expect(vacancyAfter('1', UNLINKED_SILENCE_MS)).toBe('the link and the heartbeat of a have ended');
  expect([vacancyAfter('2', SILENCE_MS, false), vacancyAfter('3', UNLINKED_SILENCE_MS)]).toEqual([null, null]);
});

it.for([
  { hasItsAddress: true, firstBeat: '1', vacancy: 'this process has started at the address of a' },
  { hasItsAddress: false, firstBeat: '1', vacancy: null },
  { hasItsAddress: true, firstBeat: '0', vacancy: null },
])('does not wait for the load of a pooled owner whose restart it is: %o', ({ hasItsAddress, firstBeat, vacancy }) => {
  const watch = new RosterWatch(undefined, [hasItsAddress ? '10.0.0.1:7400' : '10.0.0.2:7400']);
  const contact = { addresses: ['10.0.0.1:7400'], publicKey: 'a' };
  for (const heartbeat of [firstBeat, '1', '1'])
    watch.take(viewOf('loading', { isPooled: true, heartbeat, contact }), SILENCE_MS);
  expect(watch.vacancy(false)).toBe(vacancy);
});

it.for([
  { silentMs: SILENCE_MS, isObsolete: false },
  { silentMs: SILENCE_MS - 1, isObsolete: true },
])('keeps a needed process that was paused when its session ended: %o', ({ silentMs, isObsolete }) => {
  const watch = new RosterWatch(() => true);
  for (const heartbeat of ['0', '1', '1']) watch.take(viewOf('active', { heartbeat }), silentMs);
  for (const pausedMs of [null, FORGET_MS]) watch.take(viewOf('active', { heartbeat: null }), pausedMs);
  expect(watch.view.processes.map((listed) => watch.isObsolete(listed))).toEqual([isObsolete]);
});

/** A watch at the address `here` that has seen these views, and then the last one again after a pause. */
function afterSilence(silentMs: number, ...views: readonly RosterView[]): RosterWatch {
  const watch = new RosterWatch(() => true, ['here']);
  for (const view of views) watch.take(view, 0);
  watch.take(watch.view, silentMs);
  return watch;
}

const NEW_STORE: RosterView = { owner: null, unlistedHeartbeat: null, processes: [] };
const unlisted = (unlistedHeartbeat: string): RosterView => ({
  owner: 'lone',
  unlistedHeartbeat,
  processes: viewOf('standby').processes,
});
const loadingAt = (addresses: string[], isPooled = true): RosterView =>
  viewOf('loading', { isPooled, contact: { addresses, publicKey: 'a' } });
const besideStandby = (view: RosterView, publicKey: string): RosterView => ({
  ...view,
  processes: [...viewOf('standby', { id: 'b', contact: { addresses: [], publicKey } }).processes, ...view.processes],
});

it.each([
  ['a new store', NEW_STORE],
  ['an earlier process without standbys', unlisted('1')],
  ['a stopped owner', viewOf('stopping')],
])('takes over at once from %s', (_what, view) => {
  expect(afterSilence(0, view).vacancy(true)).not.toBeNull();
});

it.each([
  ['a later process without standbys', SILENCE_MS, [NEW_STORE, unlisted('1'), unlisted('2')]],
  ['such a process that may still load', LOADING_SILENCE_MS, [NEW_STORE, unlisted('1')]],
  ['an owner without a session', SILENCE_MS, [besideStandby(viewOf('active', { heartbeat: null }), 'b')]],
  ['an owner whose earlier entry lingers', SILENCE_MS, [besideStandby(viewOf('active'), 'a')]],
  ['a pooled owner at its own address', SILENCE_MS, [loadingAt(['here'])]],
  ['one that has claimed since its start', LOADING_SILENCE_MS, [NEW_STORE, loadingAt(['here'])]],
  ['one with a further address', LOADING_SILENCE_MS, [loadingAt(['here', 'there'])]],
  ['one without addresses', LOADING_SILENCE_MS, [loadingAt([])]],
  ['one without a pooler', LOADING_SILENCE_MS, [loadingAt(['here'], false)]],
])('on a slow database, gives %s %i ms', (_what, limitMs, views) => {
  expect(afterSilence(limitMs - 1, ...views).vacancy(true)).toBeNull();
  expect(afterSilence(limitMs, ...views).vacancy(true)).not.toBeNull();
});

it.each([true, false])('takes the end of a link for a crash only behind a pooler: %s', (isPooled) => {
  const watch = afterSilence(UNLINKED_SILENCE_MS, viewOf('loading', { isPooled }));
  expect(watch.vacancy(false)).toBeNull();
  expect(watch.vacancy(false, true) !== null).toBe(isPooled);
});

it('excuses a missing session after a late view, until the next heartbeat', () => {
  const watch = afterSilence(0, viewOf('active'));
  for (const pausedMs of [null, 1]) watch.take(viewOf('active', { heartbeat: null }), pausedMs);
  expect(watch.vacancy(false)).toBeNull();
  for (const heartbeat of ['2', null]) watch.take(viewOf('active', { heartbeat }), 1);
  expect(watch.vacancy(false)).not.toBeNull();
});

it.each([
  [BEAT_MS, false, 1],
  [BEAT_MS + 1, true, 1],
  [SILENCE_MS, true, 0],
])('after %i ms of silence, the owner is overdue: %s, and %i are live', (silentMs, isOverdue, liveCount) => {
  const { isOwnerOverdue, live } = afterSilence(silentMs, viewOf('active'));
  expect([isOwnerOverdue, live.length]).toEqual([isOverdue, liveCount]);
});

it.each([
  ['has stopped', true, 0, [viewOf('stopping', { heartbeat: null })]],
  ['has a new id', true, 0, [besideStandby(viewOf('active', { heartbeat: null }), 'a')]],
  ['is silent, but has a session', false, FORGET_MS, [viewOf('active')]],
  [
    'is needed, and has lost its session',
    true,
    FORGET_MS,
    ['1', '2', null].map((heartbeat) => viewOf('active', { heartbeat })),
  ],
  [
    'is needed, and may be paused behind a pooler',
    false,
    FORGET_MS,
    ['1', '2', null].map((heartbeat) => viewOf('active', { heartbeat, isPooled: true })),
  ],
])('forgets a process that %s: %s', (_what, isObsolete, silentMs, views) => {
  const watch = afterSilence(silentMs, ...views);
  expect(watch.owner && watch.isObsolete(watch.owner)).toBe(isObsolete);
});
