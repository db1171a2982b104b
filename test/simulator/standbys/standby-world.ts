import type { SimulatedNode } from '../node/simulated-node.js';
import type { Random } from '../world/random.js';
import type { World } from '../world/world.js';
import type { Pooling } from './pooling.js';
import type { SharedDatabase } from './shared-database.js';

export const POLL_MS = 50;

/** What the processes of the profile `standbys` share. */
export type StandbyWorld = {
  readonly world: World;
  readonly random: Random;
  readonly node: SimulatedNode;
  readonly database: SharedDatabase;
  readonly pooling: Pooling;
  readonly note: (what: string, detail?: string) => void;
  /** Until then no process reaches another. */
  apartUntilMs: number;
  /** How much longer a load takes now. */
  loadMs: number;
  /** How long a load takes now after the leases have been read. That part leaves its thread free. */
  restoreMs: number;
  /** No process can load the store now. */
  isCorrupt: boolean;
};
