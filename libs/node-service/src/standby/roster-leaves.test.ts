import type { ListedProcess } from '@latchkey/replica';
import { expect, it } from 'vitest';
import { FORGET_MS, SILENCE_MS, UNLINKED_SILENCE_MS } from '../options/election-times.js';
import { RosterWatch } from './roster-watch.js';
import { named } from './test-support/election-world.js';

const OWNER: ListedProcess = {
  ...named('a'),
  id: 'a',
  state: 'active',
  reachesActive: true,
  heartbeat: '1',
  isPooled: true,
};

function setUp() {
  const watch = new RosterWatch();
  const see = (fields: Partial<ListedProcess>, pausedMs = 0): ListedProcess => {
    const owner = { ...OWNER, ...fields };
    watch.take({ owner: owner.id, unlistedHeartbeat: null, processes: [owner] }, pausedMs);
    return owner;
  };
  return { watch, see };
}

it('believes a leave that is published, or announced, for as long as its process is listed', () => {
  const { watch, see } = setUp();
  expect([watch.live, watch.view.processes, watch.isLeaving(see({ isLeaving: true }))]).toEqual([[], [], true]);
  watch.leaving.add('a');
  expect(watch.isLeaving(see({}))).toBe(true);
  see({ id: 'b' });
  expect(watch.leaving.size).toBe(0);
});

it('holds no earlier stall against the end of a link to an active owner, and forgets the owner later', () => {
  const { watch, see } = setUp();
  see({});
  see({}, SILENCE_MS);
  expect(watch.vacancy(false)).not.toBeNull();
  see({ heartbeat: '2' });
  see({ heartbeat: '2' }, UNLINKED_SILENCE_MS);
  expect([watch.vacancy(false), watch.vacancy(false, true)]).toEqual([null, expect.stringContaining('the link')]);
  expect(watch.isObsolete(see({ heartbeat: '2' }, FORGET_MS))).toBe(true);
});
