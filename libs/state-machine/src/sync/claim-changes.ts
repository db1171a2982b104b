import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext, ReplicatedState } from '../apply/apply-context.js';
import { CONFIG_PREFIX, namespacePrefixOf } from '../config/command-types.js';
import { isSecretValue } from '../config/secret-marker.js';
import type { KeyEvent } from '../events.js';
import { key as toKey } from '../ids.js';
import { isSameBytes, MIGRATED_STAMP, type Claim, type Claimant, type Stamp } from './claims.js';

/** Any plain value beside a secret may hold what that secret was, so none is copied there. */
export function copyOfBase(
  { configHistory }: ReplicatedState,
  key: string,
  base: Uint8Array | null,
): Uint8Array | null {
  if (base === null || isSecretValue(base)) return null;
  return configHistory.hasSecrets(namespacePrefixOf(key)) ? null : new Uint8Array(base);
}

/** Every write is an edit to the claims on its key, except to one that the write itself has made. */
export function followEdit(state: ReplicatedState, event: KeyEvent, revision: number): void {
  const key = event.type === 'put' ? event.record.key : event.key;
  if (!key.startsWith(CONFIG_PREFIX)) return;
  const { syncRecords, hash } = state;
  const value = event.type === 'put' && event.record.leaseId === null ? event.record.value : null;
  if (value !== null && isSecretValue(value))
    for (const each of syncRecords.keysWithCopy(namespacePrefixOf(key))) eraseBases(state, each);
  const claims = syncRecords.claimsOf(key);
  if (claims.every((claim) => claim.revision === revision)) return;
  const previous = event.previous?.value ?? null;
  const isPinned = isSameBytes(previous, value);
  const edited = claims.map((claim): Claim => {
    if (claim.revision === revision) return claim;
    const base = claim.revision === event.previous?.modRevision ? previous : claim.base;
    if (isSameBytes(base, value)) return { ...claim, revision, base: null, isPinned };
    return { ...claim, base: copyOfBase(state, key, base), isPinned };
  });
  syncRecords.setClaims(key, edited, hash);
}

export function eraseBases({ syncRecords, hash }: ReplicatedState, key: string): void {
  const erased = syncRecords.claimsOf(key).map((claim) => ({ ...claim, base: null }));
  syncRecords.setClaims(key, erased, hash);
}

/** Null ends the source's claim. */
export function replaceClaim(
  { syncRecords, hash }: ReplicatedState,
  key: string,
  source: string,
  claim: Claim | null,
): void {
  const others = syncRecords.claimsOf(key).filter((each) => each.source !== source);
  syncRecords.setClaims(key, claim === null ? others : [...others, claim], hash);
}

export const newClaim = ({ source, fileName, author }: Claimant, stamp: Stamp, revision: number): Claim => ({
  source,
  fileName,
  author,
  stamp,
  revision,
  base: null,
  isPinned: false,
});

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
  claimant: Claimant,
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
  syncRecords.setHead(prefix, { ...head, serial: head.serial + 1, revision, author, isPurged: false }, hash);
}
