import { CLUSTER_IDENTITY } from '@latchkey/state-machine';

type Entry = Readonly<Record<'identity' | 'action' | 'detail', string>> & { readonly id: number };

/**
 * Maps the audit entries of each automatic promotion, by id, to the identity that started the roll-out. The log records
 * a promotion as the cluster's, and what `apply` records cannot change, so the author is looked up in the roll-out's
 * start.
 * @param entries newest first
 */
export function rolloutAuthors(entries: readonly Entry[]): ReadonlyMap<number, string> {
  const starters = new Map<number, string>();
  const authors = new Map<number, string>();
  for (const { id, identity, action, detail } of entries.toReversed()) {
    if (action === 'rollout.start') starters.set(Number.parseInt(detail, 10), identity);
    if (identity !== CLUSTER_IDENTITY) continue;
    // A promotion's change is the entry right after it.
    const promoted = action === 'config.change' ? authors.get(id - 1) : undefined;
    const author = action === 'rollout.promote' ? starters.get(Number(detail)) : promoted;
    if (author !== undefined) authors.set(id, author);
  }
  return authors;
}
