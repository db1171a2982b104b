import { PROBLEM_AFTER_MS } from '@latchkey/contracts';
import type { ApplyResult, KeyRecord, StateReader } from '@latchkey/state-machine';
import { hasWorkedAfterMs, remember, REMEMBERED_MS, SHORT_LIFE_MS } from './finding.js';

const ELECTIONS = 'elections/';

/** `limitMs`: it made no progress for that long. With neither that nor `hasExpired`, it threw. */
type Failure = {
  readonly fencingToken: number;
  readonly lease?: string | undefined;
  readonly limitMs?: number | undefined;
  readonly hasExpired?: true;
};

/** The terms in a row that have failed, the first at `revision`. A later one that lasts until `untilMs` has worked. */
type Streak = { readonly last: Failure; count: number; revision: number; tookMs: number; untilMs: number };
type Term = { readonly token: number; readonly lease: string; readonly fromMs: number; hasRivals: boolean };

/** How the terms of each election have ended, which its queue no longer shows. Names are byte strings. */
export class LeaderTerms {
  readonly streaks = new Map<string, Streak>();
  /** The last term that has ended. */
  readonly ended = new Map<string, Term & { readonly untilMs: number }>();
  private readonly open = new Map<string, Term>();

  constructor(private readonly reader: StateReader) {}

  applied({ revisions, grants, leaseChanges }: ApplyResult, atMs: number): void {
    let expired: ReadonlySet<string | null> | undefined;
    for (const { events } of revisions)
      for (const event of events) {
        if (event.type !== 'delete' || !event.key.startsWith(ELECTIONS)) continue;
        expired ??= new Set(
          leaseChanges.flatMap((each) => (each.type === 'ended' && each.reason === 'expired' ? each.leaseId : [])),
        );
        this.left(event.previous, expired.has(event.previous.leaseId), atMs);
      }
    for (const { space, name, fencingToken: token, leaseId: lease } of grants) {
      if (space !== 'elections') continue;
      remember(this.open, name, { token, lease, fromMs: atMs, hasRivals: token < (revisions[0]?.revision ?? 0) });
      const streak = this.streaks.get(name);
      if (streak !== undefined) streak.untilMs = Math.min(streak.untilMs, atMs + hasWorkedAfterMs(streak.tookMs));
    }
  }

  /** A client's report may come before or after the end of its term. */
  failed(name: string, failure: Failure, atMs: number): void {
    const { fencingToken, limitMs = 0, hasExpired } = failure;
    const known = this.streaks.get(name);
    const before = known !== undefined && atMs < known.untilMs ? known : undefined;
    const term = [this.open.get(name), this.ended.get(name)].find((each) => each?.token === fencingToken);
    const lastedMs = atMs - (term?.fromMs ?? 0);
    // The first term of a streak may have been a healthy one until then.
    const earlierMs = before !== undefined && before.count > 1 ? before.tookMs : 0;
    const tookMs = Math.max(limitMs, earlierMs, lastedMs < SHORT_LIFE_MS ? lastedMs : 0);
    const isRepeat = before?.last.fencingToken === fencingToken;
    // A deploy that kills its replicas ends many terms too, but none of a candidate that has come since.
    const isCounted = before === undefined || (!isRepeat && (!hasExpired || fencingToken > before.revision));
    const hasSuccessor = (this.reader.queue('elections', name, 1)[0]?.record.createRevision ?? 0) > fencingToken;
    remember(this.streaks, name, {
      last: isRepeat ? before.last : failure,
      count: (before?.count ?? 0) + Number(isCounted),
      revision: before?.revision ?? this.reader.revision,
      tookMs,
      untilMs: atMs + (hasSuccessor ? hasWorkedAfterMs(tookMs) : REMEMBERED_MS),
    });
  }

  /** Whether a lone candidate has led briefly and resigned, as after a task that is done. */
  wasBrief(name: string): boolean {
    const { token, fromMs = 0, untilMs = 0, hasRivals } = this.ended.get(name) ?? {};
    return !hasRivals && untilMs - fromMs < PROBLEM_AFTER_MS && this.streaks.get(name)?.last.fencingToken !== token;
  }

  private left({ key, createRevision: token, leaseId: lease }: KeyRecord, hasExpired: boolean, atMs: number): void {
    if (lease === null) return;
    const name = key.slice(ELECTIONS.length, key.lastIndexOf('/'));
    const term = this.open.get(name);
    const [front] = this.reader.queue('elections', name, 1);
    if (front !== undefined && front.record.createRevision < token) {
      if (term !== undefined) term.hasRivals = true;
      return;
    }
    // This node may have started after the term did.
    const ended = term?.token === token ? term : { token, lease, fromMs: 0, hasRivals: true };
    remember(this.ended, name, { ...ended, untilMs: atMs });
    this.open.delete(name);
    if (hasExpired) this.failed(name, { fencingToken: token, lease, hasExpired }, atMs);
  }
}
