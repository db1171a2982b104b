import type { Steps } from '@latchkey/scheduler';
import {
  contains,
  isSingleKey,
  type KeyRange,
  type PastKeyEvent,
  type PastRevisionEvents,
} from '@latchkey/state-machine';
import { keyOfEvent, type MatchedRevision } from './shared-message.js';

const RUN_EVENTS = 256;

type Bounds = { first: string; last: string };
/** Consecutive events, with the smallest and the largest of their keys. */
type Run = Bounds & { readonly events: PastKeyEvent[]; readonly revisions: number[] };
type Matches = { readonly revision: number; readonly events: PastKeyEvent[] }[];

/**
 * Consecutive revisions, prepared to be matched against many ranges. A range skips the runs of events that lie outside
 * it, so a large deletion does not make each watcher check each key.
 */
export class EventBatch {
  private readonly runs: Run[] = [];
  private readonly byKey = new Map<string, Matches>();
  private bounds: Bounds | null = null;

  static *of(revisions: readonly PastRevisionEvents[]): Steps<EventBatch> {
    const batch = new EventBatch();
    for (const { revision, events } of revisions) {
      for (const event of events) {
        batch.add(revision, event);
        yield 1;
      }
    }
    return batch;
  }

  overlaps(range: KeyRange): boolean {
    return this.bounds !== null && overlaps(range, this.bounds);
  }

  /** Gathers in one pass the events of the keys that `isWanted` accepts, for `matching` to find at once. */
  *indexKeys(isWanted: (key: string) => boolean): Steps {
    for (const { events, revisions } of this.runs) {
      events.forEach((event, index) => {
        const key = keyOfEvent(event);
        if (!isWanted(key)) return;
        const matches = this.byKey.get(key) ?? [];
        if (matches.length === 0) this.byKey.set(key, matches);
        append(matches, revisions[index] ?? 0, event);
      });
      if (events.length === RUN_EVENTS) yield;
    }
  }

  /** The events in a range, in order. Revisions without such an event are left out. */
  *matching(range: KeyRange): Steps<readonly MatchedRevision[]> {
    const indexed = this.byKey.get(range.start);
    if (indexed !== undefined && isSingleKey(range)) return indexed;
    const matches: Matches = [];
    for (const run of this.runs) {
      if (!overlaps(range, run)) continue;
      run.events.forEach((event, index) => {
        if (contains(range, keyOfEvent(event))) append(matches, run.revisions[index] ?? 0, event);
      });
      if (run.events.length === RUN_EVENTS) yield;
    }
    return matches;
  }

  private add(revision: number, event: PastKeyEvent): void {
    const key = keyOfEvent(event);
    let run = this.runs.at(-1);
    if (run === undefined || run.events.length === RUN_EVENTS) {
      run = { first: key, last: key, events: [], revisions: [] };
      this.runs.push(run);
    }
    run.events.push(event);
    run.revisions.push(revision);
    widen(run, key);
    widen((this.bounds ??= { first: key, last: key }), key);
  }
}

function append(matches: Matches, revision: number, event: PastKeyEvent): void {
  const last = matches.at(-1);
  if (last?.revision === revision) last.events.push(event);
  else matches.push({ revision, events: [event] });
}

function widen(bounds: Bounds, key: string): void {
  if (key > bounds.last) bounds.last = key;
  else if (key < bounds.first) bounds.first = key;
}

const overlaps = ({ start, end }: KeyRange, { first, last }: Bounds): boolean =>
  last >= start && (end === null || first < end);
