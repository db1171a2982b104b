import type { RosterView } from '@latchkey/replica';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { Heartbeat } from './heartbeat.js';

it('confirms an owner only by a beat that began after the caller, FAILURE-MODES 22', async () => {
  const clock = new VirtualClock();
  const beats: { resolve(view: RosterView): void; reject(error: Error): void }[] = [];
  const heartbeat = new Heartbeat({
    clock,
    beat: () => new Promise((resolve, reject) => void beats.push({ resolve, reject })),
    onView: () => undefined,
    onError: () => undefined,
    onCutOff: () => undefined,
    isUrgent: () => false,
  });
  const results = Promise.all([heartbeat.next(), heartbeat.next()]);
  beats[0]?.resolve({ owner: 'this process', unlistedHeartbeat: null, processes: [] });
  await clock.until(() => beats.length === 2);
  beats[1]?.reject(new Error('the database is away'));
  expect(await results).toEqual([true, false]);
});
