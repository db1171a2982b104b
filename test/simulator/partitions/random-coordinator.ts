import type { Latchkey } from '@latchkey/sdk-core';
import { SdkClient } from '../clients/sdk-client.js';
import { OUTAGES } from '../fleet/fleet-world.js';
import { KEYS, type GroupWorld } from './group-world.js';

const MEAN_ROUND_MS = 500;
const MAX_ROUNDS = 15;

/** Queues for the coordinator's lock like a member, and then gives each name to any number of members. */
export async function coordinateAtRandom(
  context: GroupWorld,
  sdk: SdkClient,
  { names, signal }: { readonly names: () => readonly string[]; readonly signal: AbortSignal },
): Promise<void> {
  const { world, random } = context;
  for (; !signal.aborted; await world.sleep(MEAN_ROUND_MS)) {
    const core = await sdk.opened();
    if (core === null) continue;
    const latchkey = SdkClient.publicApiOf(core);
    const coordinate = async (): Promise<void> => {
      for (let round = random.integer(1, MAX_ROUNDS); round > 0 && !signal.aborted; round -= 1) {
        await world.sleep(random.exponential(MEAN_ROUND_MS));
        await assign(context, latchkey, [...names(), 'unknown']);
      }
    };
    try {
      await latchkey.lock(KEYS.coordinatorLock).run(coordinate, { signal });
    } catch (error) {
      if (error !== signal.reason) sdk.expect(error, [...OUTAGES, 'LOCK_NOT_HELD', 'COMPACTED']);
    }
  }
  await sdk.close();
}

/** The writes are not fenced, so some arrive under the next coordinator. */
async function assign({ random, note }: GroupWorld, { kv }: Latchkey, names: readonly string[]): Promise<void> {
  for (const { key } of (await kv.range({ prefix: KEYS.members })).entries) {
    const id = key.slice(KEYS.members.length);
    const share = JSON.stringify(names.filter(() => random.chance(0.5)));
    await kv.put(KEYS.assigned + id, share);
    note('random assignment', `${id} ${share}`);
  }
}
