// @module-tag postgres
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import type { StoreVerifier } from '@latchkey/replica';
import { createDatabase, queryOnce } from '../../../../test/support/postgres.js';
import { TrafficMeter } from '../../../../test/support/traffic-meter.js';
import { createPostgresStores } from '../postgres-stores.js';
import { append, CLUSTER, command, loadedStoreAt, meta, N1 } from '../test-support/log-stores.js';
import { gone, META, rowOf, version } from '../test-support/row-database.js';

const VALUE_BYTES = 1_000;
const VERSIONS = 300;
const PAGE_BYTES = 8 * 1024;
const FIRST_PAGE = '(SELECT last_key FROM latchkey.state_page ORDER BY last_key LIMIT 1)';

const numbers = (from: number, count: number): number[] => Array.from({ length: count }, (_, at) => from + at);

async function scrub(verifier: StoreVerifier, meanwhile?: () => Promise<void>): Promise<number> {
  let pageCount = 0;
  for await (const _ of verifier.verify({ maxBytesPerPage: PAGE_BYTES })) {
    pageCount += 1;
    await meanwhile?.();
  }
  return pageCount;
}

async function meteredStore() {
  const url = await createDatabase();
  const claimer = await loadedStoreAt(url);
  await claimer.close();
  const meter = await TrafficMeter.before(url);
  const stores = createPostgresStores({
    url: meter.databaseUrl,
    nodeId: N1,
    clusterId: CLUSTER,
    claimedAs: claimer.owner,
  });
  onTestFinished(() => stores.logStore.close().then(() => meter[Symbol.asyncDispose]()));
  await stores.logStore.load();
  let [index, first, next] = [0, 1, 1];
  const write = async (addedCount: number, goneCount = 0): Promise<void> => {
    await stores.logStore.persist(append(command((index += 1), 1, VALUE_BYTES)));
    const added = numbers(next, addedCount).map((number) => version(number, VALUE_BYTES));
    const changes = [[rowOf(META, index % 5, 8 + index)], numbers(first, goneCount).map(gone), added];
    await stores.checkpoints.save({ meta: meta(index), changes });
    if (goneCount > 0) await stores.checkpoints.compactLog(meta(index - 1));
    [first, next] = [first + goneCount, next + addedCount];
  };
  for (let count = 0; count < 5; count += 1) await write(VERSIONS / 5);
  return { ...stores, url, meter, write };
}

it('fetches only what has changed, and shares one login with the routine test writes', async () => {
  const { verifier, identity, meter, write } = await meteredStore();
  const size = VERSIONS * VALUE_BYTES;
  expect((await meter.during(() => scrub(verifier))).readBytes).toBeGreaterThan(size);
  const idle = await meter.during(() => scrub(verifier, async () => identity.testWrite?.({ isRoutine: true })));
  expect(idle.logins).toBe(0);
  expect(idle.readBytes).toBeLessThan(size / 30);
  await write(1, 20);
  expect((await meter.during(() => scrub(verifier))).readBytes).toBeLessThan(size / 10);
  expect((await meter.during(async () => identity.testWrite?.())).logins).toBe(1);
});

it('takes writes and compactions between its pages for no damage, and does not grow with them', async () => {
  const { verifier, write } = await meteredStore();
  const pageCount = await scrub(verifier);
  for (const count of [3, 70, 30]) await scrub(verifier, () => write(count, count));
  await scrub(verifier);
  expect(await scrub(verifier)).toBeLessThanOrEqual(pageCount + 2);
});

it('finds damage to any column of a tuple that it has passed before, in every pass', async () => {
  const { url, verifier } = await meteredStore();
  const flip = (column: string): string => `${column} = set_bit(${column}, 3, 1 - get_bit(${column}, 3))`;
  const toggle = (column: string): string => `${column} = ${column} # 64`;
  const swap = (column: string): string => `${column}[1] = ${column}[2], ${column}[2] = ${column}[1]`;
  const logNumbers = ['last_index', 'first_term', 'last_term', 'previous_checksum', 'checksum'];
  const swapRows = ['row_keys', 'row_values', 'row_checksums'].map(swap).join();
  // Each change undoes itself.
  const damages = [
    ['log_batch', 'first_index', [flip('bytes'), ...logNumbers.map(toggle)]],
    ['state_row', 'key', [flip('value'), toggle('checksum'), toggle('generation')]],
    [
      'state_page',
      'last_key',
      [flip('row_keys[1]'), flip('row_values[1]'), toggle('row_checksums[1]'), swapRows, toggle('generation')],
    ],
    ['store', 'id', [toggle('last_index')]],
    ['claim', 'epoch', [toggle('mark')]],
  ] as const;
  const places = await fc.sample(fc.nat(), { numRuns: 20, seed: 1 });
  for (const [name, key, changes] of damages)
    for (const change of changes) {
      await scrub(verifier);
      const table = `latchkey.${name}`;
      const chosen = `SELECT ${key} FROM ${table} ORDER BY 1 OFFSET ${places.pop()} % (SELECT count(*) FROM ${table}) LIMIT 1`;
      const statement = `UPDATE ${table} SET ${change} WHERE ${key} = (${chosen})`;
      await queryOnce(url, statement);
      for (const _ of [1, 2]) await expect(scrub(verifier), statement).rejects.toMatchObject({ code: 'corrupt' });
      await queryOnce(url, statement);
    }
});

it('finds sound tuples that are missing or misplaced', async () => {
  const { url, verifier } = await meteredStore();
  await scrub(verifier);
  // Each is found before those above it.
  for (const [statement, message] of [
    [
      `INSERT INTO latchkey.state_row SELECT generation, row_keys[1], row_values[1], row_checksums[1] FROM latchkey.state_page LIMIT 1`,
      'checksum total differs',
    ],
    [`UPDATE latchkey.state_page SET last_key = 'z' WHERE last_key = ${FIRST_PAGE}`, 'out of order'],
    ['DELETE FROM latchkey.log_batch WHERE first_index = 5', 'the log ends with entry 4'],
    ['DELETE FROM latchkey.log_batch WHERE first_index = 3', 'comes after entry 2'],
    ['DELETE FROM latchkey.log_batch WHERE first_index = 1', 'comes after entry 0'],
    ['DELETE FROM latchkey.log_batch', 'the log ends with entry 0'],
  ] as const) {
    await queryOnce(url, statement);
    await expect(scrub(verifier)).rejects.toThrow(message);
  }
});
