import type { KeyEvent, RevisionEvents } from '@latchkey/state-machine';
import type { AppliedFact, Invariant, Report, SeenEvent, WatchFact } from './invariant.js';

type Follower = { readonly prefix: string; nextRevision: number };

/**
 * A watcher sees every revision that affects its prefix exactly once, in order, complete and as applied, even when it
 * moves to another node. After COMPACTED, the watcher declares where it resumes.
 * Source: FAILURE-MODES 46, 47.
 */
export class WatchOrder implements Invariant {
  readonly name = 'watchOrder';
  /** By revision. */
  private readonly revisions: RevisionEvents[] = [];
  private readonly followers = new Map<string, Follower>();

  constructor(private readonly report: Report) {}

  applied({ isFirst, result }: AppliedFact): void {
    if (!isFirst || result === null) return;
    for (const events of result.revisions) this.revisions[events.revision] = events;
  }

  /** Declares the revision at which `watcher` starts or resumes. */
  restarted(watcher: string, follower: Follower): void {
    this.followers.set(watcher, { ...follower });
  }

  watched({ watcher, revision, events }: WatchFact): void {
    const follower = this.followers.get(watcher);
    if (follower === undefined) return this.report(`${watcher} was given revision ${revision} and follows nothing`);
    let expected = follower.nextRevision;
    while (expected < revision && this.matching(expected, follower.prefix).length === 0) expected += 1;
    if (revision !== expected) this.report(`${watcher} was given revision ${revision} where ${expected} follows`);
    follower.nextRevision = revision + 1;
    const applied = this.matching(revision, follower.prefix);
    const isSame =
      applied.length === events.length && applied.every((event, place) => isSameEvent(event, events[place]));
    if (!isSame) this.report(`${watcher} was given other events of revision ${revision} than were applied`);
  }

  get lastRevision(): number {
    return this.revisions.length - 1;
  }

  /**
   * Describes the watchers that still lack events up to `revision`. The order check alone cannot detect a stalled
   * watch.
   */
  awaited(revision: number): readonly string[] {
    return [...this.followers].flatMap(([watcher, { prefix, nextRevision }]) => {
      let next = nextRevision;
      while (next <= revision && this.matching(next, prefix).length === 0) next += 1;
      return next <= revision ? [`${watcher} waits for revision ${next} of "${prefix}"`] : [];
    });
  }

  private matching(revision: number, prefix: string): readonly KeyEvent[] {
    const { events } = this.revisions[revision] ?? { events: [] };
    return events.filter((event) => keyOf(event).startsWith(prefix));
  }
}

const keyOf = (event: KeyEvent): string => (event.type === 'put' ? event.record.key : event.key);

function isSameEvent(event: KeyEvent, seen: SeenEvent | undefined): boolean {
  if (seen === undefined || keyOf(event) !== seen.key) return false;
  if (event.type === 'delete' || seen.put === null) return event.type === 'delete' && seen.put === null;
  const { value, version } = event.record;
  return version === seen.put.version && areEqual(value, seen.put.value);
}

function areEqual(one: Uint8Array, other: Uint8Array): boolean {
  return one.byteLength === other.byteLength && one.every((byte, index) => byte === other[index]);
}
