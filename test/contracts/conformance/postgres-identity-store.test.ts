// @module-tag postgres
import { damagedIdentityStoreChecks, identityStoreChecks, registerConformance } from '@latchkey/conformance';
import { describe, it } from 'vitest';
import { queryOnce } from '../../support/postgres.js';
import { postgresPlace } from './postgres-place.js';

/** @param damage a statement that a person or a disk might have done to the database */
function placeWith(damage: string) {
  return async () => {
    const place = await postgresPlace();
    return { ...place, damage: async () => void (await queryOnce(place.url, damage)) };
  };
}

const DAMAGES = {
  'an altered log row': 'UPDATE latchkey.log_batch SET bytes = set_byte(bytes, 4, 99 - get_byte(bytes, 4))',
  'a lost log': 'DELETE FROM latchkey.log_batch',
  'an altered hard state': 'UPDATE latchkey.store SET current_term = current_term + 1',
  'an altered checkpoint': 'UPDATE latchkey.checkpoint SET snapshot_index = snapshot_index + 1',
  'a lost checkpoint': 'DELETE FROM latchkey.checkpoint',
};

const runner = { describe, it };
registerConformance(runner, 'identity store contract: Postgres', identityStoreChecks, placeWith(''));
for (const [what, statement] of Object.entries(DAMAGES)) {
  const title = `identity store contract, damage: Postgres, ${what}`;
  registerConformance(runner, title, damagedIdentityStoreChecks, placeWith(statement));
}
