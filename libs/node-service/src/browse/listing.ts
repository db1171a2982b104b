import type { BrowsePage, WireQueueSpace } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { LeaseId, StateReader } from '@latchkey/state-machine';
import { textOfBytes } from '../wire/key-text.js';

const ITEMS_PER_TURN = 5_000;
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
export async function scan<Item>(clock: Clock, items: readonly Item[], visit: (item: Item) => void): Promise<void> {
  for (let start = 0; start < items.length; start += ITEMS_PER_TURN) {
    if (start > 0) await new Promise<void>((resolve) => clock.setTimer(0, resolve));
    for (const item of items.slice(start, start + ITEMS_PER_TURN)) visit(item);
  }
}

/** `describe` returns null for a match that has disappeared during the scan. */
export function pageOf<Match, Item>(
  matches: readonly Match[],
  { offset, limit }: PageRequest,
  describe: (match: Match) => Item | null,
): BrowsePage<Item> {
  const items = matches.slice(offset, offset + limit).map(describe);
  return { total: matches.length, items: items.filter((item) => item !== null) };
}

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
