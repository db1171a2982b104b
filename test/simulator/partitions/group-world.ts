import { PartitionKeys } from '@latchkey/contracts';
import type { ClientWorld } from '../clients/sdk-client.js';
import type { FreshCheckpoints } from '../invariants/fresh-checkpoints.js';
import type { PartitionExclusion } from '../invariants/partition-exclusion.js';

export const KEYS: PartitionKeys = new PartitionKeys('work');

/** What the clients of the profile `partitions` share. */
export type GroupWorld = ClientWorld & {
  readonly exclusion: PartitionExclusion;
  readonly checkpoints: FreshCheckpoints;
  /** Adds a line to the trace. */
  readonly note: (what: string, detail: string) => void;
};
