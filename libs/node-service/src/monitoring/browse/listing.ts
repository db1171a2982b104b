import type { BrowsePage, WireQueueSpace } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { eachInSteps, schedulerOf, sortInSteps, type Steps } from '@latchkey/scheduler';
import type { LeaseId, StateReader } from '@latchkey/state-machine';
import { textOfBytes } from '../../wire/key-text.js';

const MAX_PREVIEW_BYTES = 512;

export type PageRequest = { readonly search: string; readonly offset: number; readonly limit: number };

/** What one caller may see and do. Keys and names are byte strings, as the state machine holds them. */
export type Viewer = {
  mayKey(action: 'read' | 'write' | 'reveal', key: string): boolean;
  mayQueue(action: 'read' | 'release', space: WireQueueSpace, name: string): boolean;
  maySeeLease(leaseId: LeaseId): boolean;
  identityOf(leaseId: LeaseId): string | null;
};

export type ListingContext = { readonly reader: StateReader; readonly clock: Clock; readonly viewer: Viewer };

/** Visits a long list in turns, so that it does not delay heartbeats. The state may change in between. */
export const scan = <Item>(clock: Clock, items: Iterable<Item>, visit: (item: Item) => void): void | Promise<void> =>
  schedulerOf(clock).share(eachInSteps(items, visit));

/** `describe` returns null for a match that has disappeared during the scan. */
export async function pageOf<Match, Item>(
  clock: Clock,
  matches: readonly Match[],
  { offset, limit }: PageRequest,
  describe: (match: Match) => Item | null,
): Promise<BrowsePage<Item>> {
  const items: Item[] = [];
  function* describeEach(): Steps {
    for (const match of matches.slice(offset, offset + limit)) {
      const item = describe(match);
      if (item !== null) items.push(item);
      yield;
    }
  }
  await schedulerOf(clock).share(describeEach());
  return { total: matches.length, items };
}

export const sorted = <Item extends object | string>(
  clock: Clock,
  items: readonly Item[],
  compare: (one: Item, other: Item) => number,
): Item[] | Promise<Item[]> => schedulerOf(clock).run(sortInSteps(items, compare));

/** Case-insensitive substring search in byte strings. */
export function matcherOf(search: string): (bytes: string) => boolean {
  const wanted = search.toLowerCase();
  return (bytes) => wanted === '' || textOfBytes(bytes).toLowerCase().includes(wanted);
}

export function previewOf(value: Uint8Array): string {
  const isCut = value.length > MAX_PREVIEW_BYTES;
  // A streaming decoder leaves out a character that the cut has split.
  return new TextDecoder().decode(value.subarray(0, MAX_PREVIEW_BYTES), { stream: isCut }) + (isCut ? '…' : '');
}
