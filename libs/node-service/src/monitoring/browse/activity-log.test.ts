import { expect, it } from 'vitest';
import { revision } from '@latchkey/state-machine';
import { ActivityLog } from './activity-log.js';

const ENTRY = { outcomes: [{ type: 'clusterUpdated', revision: revision(1) }], grants: [] } as const;
const LAP_MS = 330_000;

it('reports finished intervals, without replayed entries or those of an earlier lap', () => {
  let nowMs = 1_000_010;
  const log = new ActivityLog({ wallTimeMs: () => nowMs });
  log.applied(ENTRY, nowMs - LAP_MS);
  log.applied(ENTRY, nowMs - 9);
  log.isLeading = true;
  log.applied(ENTRY, nowMs - 2);
  log.applied(ENTRY, nowMs - 6);
  log.persisted(1.5);
  expect(log.samples()).toEqual([]);
  nowMs += 2_000;
  expect(log.samples()).toEqual([
    {
      atMs: 1_000_000,
      writesPerSecond: 1.5,
      grantsPerSecond: 0,
      commitMeanMs: 4,
      commitMaxMs: 6,
      diskMeanMs: 1.5,
      commitCount: 2,
      diskCount: 1,
    },
  ]);
  nowMs += LAP_MS;
  expect(log.samples().map(({ writesPerSecond }) => writesPerSecond)).toEqual(Array(164).fill(0));
});

it('keeps its measurements while a restarted node replays older entries', () => {
  let nowMs = 1_000_010;
  const log = new ActivityLog({ wallTimeMs: () => nowMs });
  log.persisted(3);
  for (let ageMs = 2 * LAP_MS; ageMs > 0; ageMs -= 1_000) log.applied(ENTRY, nowMs - ageMs);
  nowMs += 2_000;
  expect(log.samples()).toMatchObject([{ writesPerSecond: 0, diskMeanMs: 3 }]);
});
