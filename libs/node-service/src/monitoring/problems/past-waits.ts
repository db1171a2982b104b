import type { ApplyResult, KeyRecord, StateReader } from '@latchkey/state-machine';
import { remember } from './finding.js';
import { extended, type Streak } from './streaks.js';

const LOCKS = 'locks/';
const MAX_LOSERS = 100;

/** A session's failures since its last grant, behind `holdCount` holds, of which the last has `token`. */
type Losses = Streak & { readonly holdCount: number; readonly token: number };

/** What a lock's queue no longer shows, in ms since 1970. */
export type Past = {
  /** When a caller last gave up or failed, or was last known to wait inside the holder's own client. */
  waitedAtMs: number;
  /** When a caller that does not wait was last refused. It may have nothing to do while another one works. */
  triedAtMs: number;
  /** The latest grant to a holder that has left before an earlier one. */
  grantedAtMs: number;
  /** By session. */
  losers?: Map<string, Losses>;
};

const nameOf = (key: string): string => key.slice(LOCKS.length, key.lastIndexOf('/'));

/** The lock of a queue key. Null for any other key. */
export const lockOfKey = (key: string): string | null => (key.startsWith(LOCKS) ? nameOf(key) : null);

export const isReader = (reader: StateReader, { key }: KeyRecord): boolean =>
  reader.queueKeyDetails(key)?.terms.mode === 'shared';

/**
 * Remembers the callers that a lock has kept waiting, for as long as its queue is not empty. A caller that gives up
 * leaves the queue by a log entry, so every node sees it, whichever node and API it has used.
 */
export class PastWaits {
  /** By lock: when a session in its queue last expired. */
  readonly expiredAtMs = new Map<string, number>();
  private readonly byName = new Map<string, Past>();
  /** The holders whose refusals were noted in this second. Callers may try a lock thousands of times in one. */
  private readonly noted = new Set<string>();
  private notedAtMs = 0;

  constructor(private readonly reader: StateReader) {}

  of(name: string): Readonly<Past> | undefined {
    return this.byName.get(name);
  }

  applied({ revisions, leaseChanges }: ApplyResult, proposedAtMs: number): void {
    const hasExpired = leaseChanges.some((each) => each.type === 'ended' && each.reason === 'expired');
    for (const { events } of revisions)
      for (const event of events) {
        if (event.type !== 'delete' || !event.key.startsWith(LOCKS)) continue;
        this.left(event.previous, proposedAtMs);
        if (hasExpired) remember(this.expiredAtMs, nameOf(event.key), proposedAtMs);
      }
  }

  refused({ outcomes }: ApplyResult, proposedAtMs: number): void {
    for (const outcome of outcomes) {
      if (outcome.type !== 'held') continue;
      if (Math.abs(proposedAtMs - this.notedAtMs) >= 1_000) {
        this.noted.clear();
        this.notedAtMs = proposedAtMs;
      }
      const { key, createRevision } = outcome.holder.record;
      if (this.noted.has(key) || !key.startsWith(LOCKS)) continue;
      this.noted.add(key);
      this.turnedAway(nameOf(key), 'triedAtMs', proposedAtMs, createRevision);
    }
  }

  replaced(): void {
    this.byName.clear();
  }

  /** @param token of the first holder, if it is known */
  turnedAway(name: string, field: 'waitedAtMs' | 'triedAtMs', atMs: number, token?: number): void {
    const first = this.reader.queue('locks', name, 1)[0]?.record.createRevision;
    if (first !== undefined && first === (token ?? first)) this.pastOf(name)[field] = atMs;
  }

  /** A call of this session has failed to get the lock. */
  lost(name: string, lease: string, atMs: number): void {
    const token = this.reader.queue('locks', name, 1)[0]?.record.createRevision;
    if (token === undefined) return;
    const losers = (this.pastOf(name).losers ??= new Map<string, Losses>());
    const before = losers.get(lease);
    const streak = extended(before, atMs);
    const holdCount = before !== undefined && streak.count > 1 ? before.holdCount + Number(token !== before.token) : 1;
    remember(losers, lease, { ...streak, holdCount, token }, MAX_LOSERS);
  }

  private left({ key, createRevision: token, leaseId }: KeyRecord, atMs: number): void {
    if (leaseId === null) return;
    const { reader } = this;
    const name = nameOf(key);
    if (reader.queueLength('locks', name) === 0) return void this.byName.delete(name);
    const past = this.pastOf(name);
    const [front] = reader.queue('locks', name, 1);
    // An ordinary hand-over needs no search of the history.
    const wasFirst = front !== undefined && front.record.createRevision > token;
    const hold = wasFirst ? undefined : reader.lockHistory.holds(name).find((each) => each.fencingToken === token);
    if (wasFirst || hold !== undefined) past.losers?.delete(leaseId);
    else this.lost(name, leaseId, atMs);
    if (!wasFirst && hold === undefined) past.waitedAtMs = atMs;
    // A caller that has given up might get the lock now, unless it is a writer and the oldest reader is still there.
    else if (wasFirst || front === undefined || !isReader(reader, front.record))
      past.waitedAtMs = past.triedAtMs = -Infinity;
    if (hold !== undefined) past.grantedAtMs = Math.max(past.grantedAtMs, hold.fromMs);
  }

  private pastOf(name: string): Past {
    let past = this.byName.get(name);
    if (past === undefined)
      this.byName.set(name, (past = { waitedAtMs: -Infinity, triedAtMs: -Infinity, grantedAtMs: -Infinity }));
    return past;
  }
}
