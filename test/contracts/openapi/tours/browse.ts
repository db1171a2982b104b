import { expect } from 'vitest';
import type { CheckedApi } from '../checked-api.js';

const SOME = expect.arrayContaining([expect.anything()]);

/** Lists what the other tours have left: an empty list would match any schema. */
export async function tourBrowse(api: CheckedApi): Promise<void> {
  for (const id of ['browseLocks', 'browseElections', 'browseSettings', 'browseChanges', 'browseSessions'])
    expect(await api.ok(id), id).toMatchObject({ items: SOME });
  expect(await api.ok('browseQueue', { space: 'locks', name: 'jobs/nightly' })).toMatchObject({ history: SOME });
  for (const path of ['shop/a', 'shop/absent']) await api.ok('browseSetting', { path });
  await api.ok('browseSynced', { namespace: 'shop' });
  await expect.poll(() => api.ok('getActivity')).toMatchObject({ samples: SOME });
}
