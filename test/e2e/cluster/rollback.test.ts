// @module-tag postgres
import { nodeId } from '@latchkey/raft';
import { createPostgresLogStore } from '@latchkey/storage-postgres';
import { describe, expect, it } from 'vitest';
import {
  BEHAVIOURS,
  CURRENT_BEHAVIOUR,
  type Behaviour,
} from '../../../libs/state-machine/src/migrations/behaviour-flags.js';
import { createDatabase, queryOnce } from '../../support/postgres.js';

/** The newest format of the store that is known to a build which does not know the behaviour. */
const LAST_FORMAT_WITHOUT: Readonly<Record<Behaviour, number>> = {
  [BEHAVIOURS.base]: 9,
  [BEHAVIOURS.clusterVersion]: 10,
  [BEHAVIOURS.fleet]: 11,
  [BEHAVIOURS.plans]: 12,
  [BEHAVIOURS.sources]: 13,
  [BEHAVIOURS.jumps]: 14,
  [BEHAVIOURS.release2]: 15,
};

describe('node that is started with an older build', () => {
  it('is refused its database, whose log may hold entries which that build would take for malformed', async () => {
    const url = await createDatabase();
    const store = createPostgresLogStore({ nodeId: nodeId('n1'), clusterId: 'orders', url });
    await store.load();
    expect(await queryOnce(url, 'SELECT format FROM latchkey.store')).toEqual([{ format: 10 }]);
    await store.requireClusterVersion(BEHAVIOURS.clusterVersion);
    expect(await queryOnce(url, 'SELECT format FROM latchkey.store')).toEqual([{ format: 11 }]);
    await store.requireClusterVersion(CURRENT_BEHAVIOUR);
    // As after a restart, when the next entry comes from a node that had not applied the raise.
    await store.requireClusterVersion(BEHAVIOURS.clusterVersion);
    await store.persist({ hardState: null, truncateFrom: null, entries: [] });
    await store.load();
    await store.close();
    const [row] = await queryOnce(url, 'SELECT format FROM latchkey.store');
    expect(row?.['format']).toBeGreaterThan(LAST_FORMAT_WITHOUT[CURRENT_BEHAVIOUR]);
  });
});
