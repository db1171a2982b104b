import { expect, it } from 'vitest';
import { FILE_EPOCH, LostSettings } from './lost-settings.js';

const [ON, MAX] = [
  { namespace: 'app', key: 'on', value: false },
  { namespace: 'app', key: 'max', value: 6 },
];

it.each([
  ['recreated', { id: 'b', isRolledBack: false }, 2, ['max', 'on']],
  ['recreated and busy', { id: 'b', isRolledBack: false }, 1e9, ['max', 'on']],
  ['restored', { id: 'b', isRolledBack: false }, 2 ** 40 + 2, ['max']],
  ['rolled back', { id: 'a', isRolledBack: true }, 2, ['max']],
])('keeps or drops a setting that a %s cluster lacks', (_, history, revision, keys) => {
  for (const historyEpoch of [0, FILE_EPOCH]) {
    const last = { revision: 9, historyEpoch, savedHistoryId: 'a', settings: [ON, MAX] };
    const lost = new LostSettings({ ...history, epoch: 1 }, ['app']);
    const { settings } = lost.complete(last, { revision, historyEpoch: 1, settings: [MAX] });
    expect(settings.map(({ key }) => key)).toEqual(keys);
  }
});
