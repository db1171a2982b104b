import type { WireQueueSpace } from '@latchkey/contracts';
import { WORK_PER_STEP } from '@latchkey/scheduler';
import { prefixRange, rangeAfter, type Key, type StateReader } from '@latchkey/state-machine';

/** These read a page at a time, so the state may change while they are iterated. Each name comes once, in order. */
function* paged<Name extends string>(pageAfter: (after: Name | null) => readonly Name[]): IterableIterator<Name> {
  for (let page = pageAfter(null); ; page = pageAfter(page.at(-1) ?? null)) {
    yield* page;
    if (page.length < WORK_PER_STEP) return;
  }
}

export const currentKeys = (reader: StateReader, prefix: string): IterableIterator<Key> =>
  paged((after) => {
    const range = rangeAfter(prefixRange(prefix), after);
    return reader.range({ range, limit: WORK_PER_STEP, revision: null, keysOnly: false }).records.map(({ key }) => key);
  });

export const keysWithHistory = (reader: StateReader, prefix: string): IterableIterator<Key> =>
  paged((after) => reader.configHistory.keys(prefix, WORK_PER_STEP, after));

export const queueNames = (reader: StateReader, space: WireQueueSpace, prefix: string): IterableIterator<string> =>
  paged((after) => reader.queueNames(space, prefix, { after, limit: WORK_PER_STEP }));
