import { namesOf } from '../rollouts/reader-view.js';
import type { RunningRollout } from '../rollouts/rollouts.js';
import type { ClaimMark } from './command-types.js';

/**
 * A sync's roll-out was checked against the claims at its start, and its promotion checks nothing. Until it ends, no other source may
 * claim a key at, above or below one of its keys.
 */
export const blocksClaims = (
  { rollout: { sync }, candidate }: RunningRollout,
  source: string,
  marks: readonly ClaimMark[],
): boolean =>
  sync !== null &&
  sync.source !== source &&
  marks.some(({ name, action }) => action !== 'release' && namesOf(candidate).touches({ path: name, isLayered: true }));
