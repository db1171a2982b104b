/** The value of a secret that was not revealed. */
export const SECRET_MASK = '********';

/** Covers the marker, key id, nonce and authentication tag. */
export const SECRET_OVERHEAD_BYTES = 112;

/** The most that a secret of `plainBytes` takes when it is stored. This size counts against the limits. */
export const storedSecretBytes = (plainBytes: number): number =>
  Math.ceil((plainBytes * 4) / 3) + SECRET_OVERHEAD_BYTES;

/** The changes of a diff between revisions, for a caller who does not reveal secrets. */
export function unrevealedChanges<Change extends { readonly key: string }>(diff: {
  readonly changes: readonly Change[];
  readonly masked?: readonly Change[];
}): readonly Change[] {
  const masked = new Map(diff.masked?.map((change) => [change.key, change]));
  return diff.changes.map((change) => masked.get(change.key) ?? change);
}
