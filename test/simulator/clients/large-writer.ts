import { LARGE_BYTES } from '@latchkey/bytes';
import { MAX_VALUE_BYTES } from '@latchkey/contracts';
import { UNIQUE_VALUES_PREFIX } from '../invariants/effect-once.js';
import type { DataClient } from './data-client.js';
import type { ClientWorld } from './sdk-client.js';

const KEY = `${UNIQUE_VALUES_PREFIX}large`;
/** At full intensity. */
const MEAN_PAUSE_MS = 1_000;
/** With `tinyBatches`, a leader would refuse a larger value every time. */
const BYTES_WITH_TINY_BATCHES = 4_000;

/** Writes a large value, reads it and deletes it, so that only one crosses the narrow links at a time. */
export class LargeWriter {
  constructor(
    private readonly context: ClientWorld,
    private readonly client: DataClient,
    private readonly intensity: number,
  ) {}

  async run(isOver: () => boolean): Promise<void> {
    const { client } = this;
    const { world, random } = this.context;
    const hasTinyBatches = world.plan.faults.tinyBatches !== undefined;
    while (!isOver()) {
      const core = await client.sdk.opened();
      if (core === null) continue;
      const byteCount = hasTinyBatches ? BYTES_WITH_TINY_BATCHES : random.integer(LARGE_BYTES, MAX_VALUE_BYTES);
      const isWritten = await client.write(core, KEY, client.options.history.nextValue().padEnd(byteCount, '.'));
      if (isWritten) world.trace.note(world.nowMs, null, 'large value written', { first: byteCount });
      await client.read(core, KEY);
      await client.write(core, KEY, null);
      const untilMs = world.nowMs + random.exponential(MEAN_PAUSE_MS / this.intensity);
      while (world.nowMs < untilMs && !isOver()) await world.sleep(MEAN_PAUSE_MS);
    }
    await client.sdk.close();
  }
}
