// What a store's own facts say about it.
import type { CopySession, ServerFingerprint, StoreFacts } from '../ports/copy-database.js';
import type { Change } from './verdict.js';

/** A store id by which an operator or a process declares a copy. Every release's tables can hold it. */
const DECLARATION = /^copy(?: above (\d+))?$/;

/** The leading characters of a store id, which a new history inherits from the one that it replaces. */
const LINEAGE_LENGTH = 18;

/** Names a cluster across its histories. Two clusters, and a clone and its original, have different ones. */
export const lineageOf = (storeId: string): string => storeId.slice(0, LINEAGE_LENGTH);

/** The id of a store with a new history, in the lineage of `predecessor` or else in a new one. */
export function newStoreId(predecessor: string | null, uuid: string): string {
  return predecessor === null ? uuid : lineageOf(predecessor) + uuid.slice(LINEAGE_LENGTH);
}

/** Durably demands a new history, unless one has begun since. Returns the store's id now. */
export async function declareCopy(session: CopySession, { storeId }: StoreFacts): Promise<string> {
  if (DECLARATION.test(storeId)) return storeId;
  await session.replaceStoreId({ from: storeId, to: 'copy' });
  return 'copy';
}

/** The revision that an operator has declared to be above all issued ones, if any. */
export function declaredRevision({ storeId }: StoreFacts): number | null {
  const digits = DECLARATION.exec(storeId)?.[1];
  return digits === undefined ? null : Number(digits);
}

/** Why the store is known to have lost writes; null if there is no sign of that. */
export function signOfLoss({ storeId, isMarkedLost, origin }: StoreFacts): string | null {
  if (DECLARATION.test(storeId)) return 'an operator or a process has declared it one';
  if (isMarkedLost) return 'a process has found that it lost data';
  return origin === null || origin.storeId === storeId ? null : 'its store has another id than before';
}

/** The same for a store that has no origin to compare with. */
export function signOfEarlierCopy(facts: StoreFacts, server: ServerFingerprint): string | null {
  if (!facts.wasCreatedInPlace) return 'its tables were restored before LATCHKEY_STANDBY was set';
  if (facts.term === 0) return null;
  if (!facts.hasLed) return 'it was restored from a backup';
  return server.wasNeverPromoted ? null : 'its server may have been promoted before LATCHKEY_STANDBY was set';
}

/** @param knownPlaces where this process has seen the store in good order. They stand in for a place that is not recorded */
export function changeOf(
  { origin, tables, place, term }: StoreFacts,
  server: string,
  knownPlaces: readonly (string | null)[],
): Change {
  if (origin !== null && origin.tables !== tables) return 'tables';
  if (origin !== null && origin.server !== server) return 'server';
  if (typeof origin?.place === 'string') return origin.place === place ? 'none' : 'run';
  const isNew = origin === null && term === 0;
  return isNew || knownPlaces.includes(place) ? 'none' : 'run';
}
