import { SINCE } from '../migrations/rules.js';
import { namesOf } from '../rollouts/reader-view.js';
import type { RunningRollout } from '../rollouts/rollouts.js';
import type { ClaimMark } from './command-types.js';

/**
 * A sync's roll-out was checked against the claims at its start, and its promotion checks nothing. Until it ends, no other source may
 * claim a key at, above or below one of its keys.
 */
const blocksClaims = (
  { rollout: { sync }, candidate }: RunningRollout,
  source: string,
  marks: readonly ClaimMark[],
): boolean =>
  sync !== null &&
  sync.source !== source &&
  marks.some(({ name, action }) => action !== 'release' && namesOf(candidate).touches({ path: name, isLayered: true }));

/** A folder still has the values that an earlier sync rolls out, so to write their keys would skip the remaining stages. */
export function blocksSync(
  running: RunningRollout,
  behaviour: number,
  {
    source,
    names,
    marks,
  }: { readonly source: string; readonly names: readonly string[]; readonly marks: readonly ClaimMark[] },
): boolean {
  const isBlocked = (path: string): boolean =>
    behaviour < SINCE.syncBesideRollout ||
    (running.rollout.sync !== null && namesOf(running.candidate).touches({ path, isLayered: true }));
  return names.some(isBlocked) || blocksClaims(running, source, marks);
}
