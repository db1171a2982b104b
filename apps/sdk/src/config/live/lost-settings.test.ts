import { expect, it } from 'vitest';
import type { SourcedSetting } from './config-feed.js';
import { FILE_EPOCH, LostSettings } from './lost-settings.js';

const JUMPED = 2 ** 40 + 2;
const written = (key: string, atMs: number) => ({ namespace: 'app', key, value: 1, updatedAt: new Date(atMs) });

/** The keys in use after the history that began at 10 gives way to one that began at `beganAtMs`, and has only `max`. */
function keysAfter(settings: readonly SourcedSetting[], beganAtMs: number, maxAtMs: number): readonly string[][] {
  return [0, FILE_EPOCH].map((historyEpoch) => {
    const lost = new LostSettings({ id: beganAtMs.toString(16), isRolledBack: beganAtMs === 10, epoch: 1 }, ['app']);
    const known = historyEpoch === FILE_EPOCH ? JSON.parse(JSON.stringify(settings)) : settings;
    const last = { revision: JUMPED + 1, historyEpoch, savedHistoryId: 'a', settings: known };
    const next = { revision: JUMPED, historyEpoch: 1, settings: [written('max', maxAtMs)] };
    return lost.complete(last, next).settings.map(({ key }) => key);
  });
}

it.each([
  ['was recreated', 50, 60, ['max', 'on']],
  ['was recreated with a slow clock', 15, 16, ['max', 'on']],
  ['was recreated, and then failed over', 70, 60, ['max', 'on']],
  ['was recreated, and shows a candidate', 50, 0, ['max', 'on']],
  ['was restored from an earlier backup', 50, 20, ['max']],
  ['was restored from a later backup', 50, 40, ['max']],
  ['was rolled back', 10, 20, ['max']],
  ['was rolled back to no setting, and written to', 10, 60, ['max', 'on']],
])('keeps or drops a setting that a cluster lacks which %s', (_, beganAtMs, maxAtMs, keys) => {
  expect(keysAfter([written('on', 30), written('max', 40)], beganAtMs, maxAtMs)).toEqual([keys, keys]);
});

it.each([
  ['the recreated cluster', 60, ['max', 'on']],
  ['the cluster that had it', 20, ['max']],
])('keeps or drops a lost setting on a copy of %s', (_, maxAtMs, keys) => {
  expect(keysAfter([{ ...written('on', 30), isLost: true }, written('max', 60)], 70, maxAtMs)).toEqual([keys, keys]);
});

it.each([
  ['was recreated', 50, 60, ['max', 'on']],
  ['was restored', 50, 20, ['max']],
  ['has deleted it', 10, 60, ['max']],
])(
  'keeps or drops a setting of a file without an id and times that a cluster lacks which %s',
  (_, beganAtMs, maxAtMs, keys) => {
    const lost = new LostSettings({ id: beganAtMs.toString(16), isRolledBack: false, epoch: 0 }, ['app']);
    const last = {
      revision: 9,
      historyEpoch: FILE_EPOCH,
      savedAtMs: 40,
      settings: [{ namespace: 'app', key: 'on', value: 1 }],
    };
    const { settings } = lost.complete(last, {
      revision: JUMPED,
      historyEpoch: 0,
      settings: [written('max', maxAtMs)],
    });
    expect(settings.map(({ key }) => key)).toEqual(keys);
  },
);
