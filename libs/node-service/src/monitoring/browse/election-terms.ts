import type { HoldSummary } from '@latchkey/contracts';
import type { ApplyResult, KeyRecord } from '@latchkey/state-machine';
import { entryKey, normalizeQueueKey } from '../../locks/queue-entry-key.js';
import { previewOf } from './listing.js';

const MAX_TERMS = 1_000;
const MAX_LISTED_TERMS = 100;

type Term = Omit<HoldSummary, 'instance'>;
type OpenTerm = Pick<HoldSummary, 'lease' | 'fencingToken' | 'acquiredAtMs'> & { readonly name: string };

/** The past leaders of elections, as this process has seen them. Unlike the history of locks, this is not replicated. */
export class ElectionTerms {
  private readonly open = new Map<string, OpenTerm>();
  private readonly ended: { readonly name: string; readonly hold: Term }[] = [];

  applied(result: ApplyResult, proposedAtMs: number): void {
    for (const grant of result.grants) {
      if (grant.space !== 'elections') continue;
      const { name, leaseId: lease, fencingToken } = grant;
      this.open.set(`${entryKey(grant)}@${fencingToken}`, { name, lease, fencingToken, acquiredAtMs: proposedAtMs });
    }
    if (this.open.size === 0) return;
    for (const { revision, events } of result.revisions) {
      for (const event of events) {
        if (!event.previous?.key.startsWith('elections/')) continue;
        // A put that takes the key off its lease also removes the candidate.
        if (event.type === 'delete' || event.record.leaseId !== event.previous.leaseId)
          this.end(event.previous, revision, result, proposedAtMs);
      }
    }
  }

  /** Forgets the open terms, because a snapshot does not say when they ended. */
  replaced(): void {
    this.open.clear();
  }

  /** The finished terms of an election, newest first. */
  finished(name: string): Term[] {
    return this.ended
      .filter((term) => term.name === name)
      .slice(-MAX_LISTED_TERMS)
      .map(({ hold }) => hold)
      .reverse();
  }

  private end(record: KeyRecord, revision: number, result: ApplyResult, endedAtMs: number): void {
    const id = `${normalizeQueueKey(record.key)}@${record.createRevision}`;
    const term = this.open.get(id);
    if (term === undefined) return;
    this.open.delete(id);
    const { name, ...start } = term;
    this.ended.push({
      name,
      hold: { ...start, owner: previewOf(record.value), endedAtMs, endReason: reasonOf(record, revision, result) },
    });
    if (this.ended.length > MAX_TERMS) this.ended.shift();
  }
}

function reasonOf(
  record: KeyRecord,
  revision: number,
  { leaseChanges, outcomes, evictions = [] }: ApplyResult,
): HoldSummary['endReason'] {
  for (const change of leaseChanges)
    if (change.type === 'ended' && change.leaseId === record.leaseId) return change.reason;
  // A resignation over HTTP has no session, and so counts among the evictions.
  const hasResigned = outcomes.some(
    (outcome) => outcome.type === 'queueLeft' && outcome.left && outcome.revision === revision,
  );
  return !hasResigned && evictedKeysOf(evictions).has(record.key) ? 'forced' : 'released';
}

/**
 * Caches the evicted election keys of each entry. One deletion of a range may end any number of terms, and the list is
 * searched only once.
 */
const evictedKeys = new WeakMap<readonly KeyRecord[], ReadonlySet<string>>();

function evictedKeysOf(evictions: readonly KeyRecord[]): ReadonlySet<string> {
  const known = evictedKeys.get(evictions);
  if (known !== undefined) return known;
  const keys = new Set<string>();
  for (const { key } of evictions) if (key.startsWith('elections/')) keys.add(key);
  evictedKeys.set(evictions, keys);
  return keys;
}
