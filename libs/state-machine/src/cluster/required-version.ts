import { BASE_CLUSTER_VERSION, BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';
import { CLUSTER_COMMANDS } from './commands.js';

/**
 * The first bytes of a batch that raises the cluster version: behaviour, no origin, one command, the command's tag. The
 * next byte is the new version.
 */
const RAISE = [BEHAVIOURS.clusterVersion, 0, 1, CLUSTER_COMMANDS.clusterUpdate.tag];

/** The cluster version that a build must support to apply an encoded batch. */
export function versionOfBatch(batch: Uint8Array): number {
  const raisesTo = RAISE.every((byte, at) => batch[at] === byte) ? batch[RAISE.length] : 0;
  return Math.max(batch[0] ?? 0, raisesTo ?? 0, BASE_CLUSTER_VERSION);
}

/** The cluster version that a build must support to restore a checkpoint with these rows. */
export const versionOfRows = (rows: readonly StateRow[]): number =>
  rows.find(({ key }) => key[0] === SECTIONS.cluster)?.value[0] ?? BASE_CLUSTER_VERSION;
