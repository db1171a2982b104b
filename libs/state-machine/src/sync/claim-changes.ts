import type { ConfigHistory } from '../config/config-history.js';
import type { StateHash } from '../state-hash.js';
import { CONFIG_PREFIX, namespacePrefixOf } from '../config/command-types.js';
import { isSecretValue } from '../config/secret-marker.js';
import type { KeyEvent } from '../events.js';
import { isSameBytes, type Claim, type Claimant, type Stamp } from './claims.js';
import type { SyncRecords } from './sync-records.js';

/** The part of the replicated state that claims depend on. */
type ClaimState = {
  readonly syncRecords: SyncRecords;
  readonly configHistory: ConfigHistory;
  readonly hash: StateHash;
};

/** Any plain value beside a secret may hold what that secret was, so none is copied there. */
export function copyOfBase({ configHistory }: ClaimState, key: string, base: Uint8Array | null): Uint8Array | null {
  if (base === null || isSecretValue(base)) return null;
  return configHistory.hasSecrets(namespacePrefixOf(key)) ? null : new Uint8Array(base);
}

/** Every write is an edit to the claims on its key, except to one that the write itself has made. */
export function followEdit(state: ClaimState, event: KeyEvent, revision: number): void {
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

export function eraseBases({ syncRecords, hash }: ClaimState, key: string): void {
  const erased = syncRecords.claimsOf(key).map((claim) => ({ ...claim, base: null }));
  syncRecords.setClaims(key, erased, hash);
}

/** Null ends the source's claim. */
export function replaceClaim(
  { syncRecords, hash }: ClaimState,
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
