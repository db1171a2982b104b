import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { WitnessFile } from '../../../apps/server/src/copies/witness-file.js';
import { ROOT } from '../../repo/rules/source-files.js';
import { createDatabase, queryOnce } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { withStores, type StoreKind, type StorePlace } from './build-stores.js';
import type { StoredWitness } from './capture/damage-markers.js';
import { DAMAGED_STORES } from './fixture.js';

async function expectLost(kind: StoreKind, place: StorePlace): Promise<void> {
  expect(await withStores(ROOT, kind, place, ({ identity }) => identity.identify())).toHaveProperty('lost', 'corrupt');
}

// A build that overlooked one of these would let a node vote with a store that has lost entries.
describe.each(DAMAGED_STORES)('the damage recorded in $name', (damage) => {
  it.each(['embedded', 'key-value'] as const)('is still found in the %s store', (kind) => {
    const dataDir = scratchDirectory();
    damage.copyStore(`lost-${kind}`, dataDir);
    return expectLost(kind, { dataDir });
  });

  it('is still found in Postgres', { tags: ['postgres'] }, async () => {
    const databaseUrl = await createDatabase();
    await queryOnce(databaseUrl, damage.text('lost-postgres.sql'));
    await expectLost('postgres', { databaseUrl });
  });

  it('is still found in the file outside the store', () => {
    const { address, position, name, text } = damage.json<StoredWitness>('witness.json');
    const stateHome = scratchDirectory();
    vi.stubEnv('XDG_STATE_HOME', stateHome);
    mkdirSync(join(stateHome, 'latchkey'));
    writeFileSync(join(stateHome, 'latchkey', name), text);
    expect(new WitnessFile(address, { ...console, fatal: console.error }).read()).toEqual(position);
  });
});
