import { expect, it } from 'vitest';
import type { ListedProcess, ProcessState, RosterView } from '@latchkey/replica';
import { FORGET_MS, SILENCE_MS, UNLINKED_SILENCE_MS } from './election-times.js';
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
