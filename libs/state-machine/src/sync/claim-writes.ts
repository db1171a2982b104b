import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext } from '../apply/apply-context.js';
import { key as toKey } from '../ids.js';
import { newClaim, replaceClaim } from './claim-changes.js';
import { KEPT_SYNC_STEPS, MIGRATED_STAMP, type Claimant, type PendingClaims, type Stamp } from './claims.js';

/** `name` is the key within the namespace. */
export type ClaimedWrite = {
  readonly name: string;
  readonly value: Uint8Array | null;
  readonly stamp?: Stamp | undefined;
};

/** Records one sync of a namespace, whose writes must be those of the next revision. */
export function* claimWrites(
  { state, pace }: ApplyContext,
  prefix: string,
  { step, ...claimant }: Claimant & Pick<PendingClaims, 'step'>,
  writes: readonly ClaimedWrite[],
): Steps {
  const { syncRecords, keySpace, hash } = state;
  const head = syncRecords.headOf(prefix);
  let { revision } = head;
  for (const { name, value, stamp = MIGRATED_STAMP } of writes) {
    if (pace.isDue()) yield;
    const key = toKey(prefix + name);
    if (value !== null || keySpace.get(key) !== null) revision = keySpace.revision + 1;
    if (stamp.isExclusive) syncRecords.setClaims(key, [], hash);
    replaceClaim(state, key, claimant.source, value && newClaim(claimant, stamp, revision));
  }
  const { author } = claimant.source === '' ? claimant : head;
  const recorded = step &&
    revision > keySpace.revision && { steps: [...(head.steps ?? []), { ...step, revision }].slice(-KEPT_SYNC_STEPS) };
  syncRecords.setHead(
    prefix,
    { ...head, ...recorded, serial: head.serial + 1, revision, author, isPurged: false },
    hash,
  );
}
