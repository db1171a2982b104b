import type { Steps } from '@latchkey/scheduler';
import { isSingleKey, type KeyRange } from '@latchkey/state-machine';
import type { EventBatch } from './event-batch.js';
import type { Watch } from './watch.js';

/** Watches with the same range and options. They are matched once and share their messages. */
export type WatchGroup = {
  readonly range: KeyRange;
  readonly withPrevious: boolean;
  readonly watches: Set<Watch>;
};

/** Watches that have caught up, found by the keys that they want. */
export class LiveWatches {
  private readonly groups = new Map<string, WatchGroup>();
  private readonly byKey = new Map<string, Set<WatchGroup>>();
  private readonly ranges = new Set<WatchGroup>();

  get isEmpty(): boolean {
    return this.groups.size === 0;
  }

  *all(): IterableIterator<Watch> {
    for (const group of this.groups.values()) yield* group.watches;
  }

  add(watch: Watch): void {
    const id = groupId(watch);
    const known = this.groups.get(id);
    if (known !== undefined) {
      known.watches.add(watch);
      return;
    }
    const group: WatchGroup = {
      range: watch.range,
      withPrevious: watch.withPrevious,
      watches: new Set([watch]),
    };
    this.groups.set(id, group);
    if (!isSingleKey(group.range)) this.ranges.add(group);
    else {
      const others = this.byKey.get(group.range.start);
      if (others === undefined) this.byKey.set(group.range.start, new Set([group]));
      else others.add(group);
    }
  }

  remove(watch: Watch): void {
    const id = groupId(watch);
    const group = this.groups.get(id);
    if (group?.watches.delete(watch) !== true || group.watches.size > 0) return;
    this.groups.delete(id);
    this.ranges.delete(group);
    const sameKey = this.byKey.get(group.range.start);
    sameKey?.delete(group);
    if (sameKey?.size === 0) this.byKey.delete(group.range.start);
  }

  /** The groups that `batch` may concern. */
  *concerned(batch: EventBatch): Steps<ReadonlySet<WatchGroup>> {
    const groups = new Set<WatchGroup>();
    if (this.byKey.size > 0) {
      yield* batch.indexKeys((key) => {
        const sameKey = this.byKey.get(key);
        if (sameKey !== undefined) for (const group of sameKey) groups.add(group);
        return sameKey !== undefined;
      });
    }
    for (const group of this.ranges) if (batch.overlaps(group.range)) groups.add(group);
    return groups;
  }
}

// A byte string holds no character above 255.
export const groupId = ({ range, withPrevious }: Watch): string =>
  `${withPrevious ? 1 : 0}${range.start}\u0100${range.end ?? '\u0101'}`;
