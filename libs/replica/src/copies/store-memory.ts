import type { CopySession, LogEnd, Sighting, StoreFacts } from '../ports/copy-database.js';
import type { StoreWitness } from '../ports/store-witness.js';
import { together } from '../together.js';

/** Follows the writes that the database confirms to a node. */
export type ConfirmedWrites = { readonly logEnd: LogEnd | null };

/** What a process knows the store to have had. It reveals a copy whose fingerprints are those of the original. */
export class StoreMemory {
  private seen: Sighting | null = null;
  private confirmed: ConfirmedWrites | null = null;

  constructor(private readonly witness: Pick<StoreWitness, 'read'>) {}

  saw(sighting: Sighting): void {
    if (sighting.origin !== null) this.seen = { ...sighting, end: sighting.end ?? this.seen?.end ?? null };
  }

  follow(confirmed: ConfirmedWrites): void {
    this.confirmed = confirmed;
  }

  /** Memory is read before the database, which can only have more by then. */
  async compare(session: CopySession): Promise<{ facts: StoreFacts | null; lack: string | null }> {
    const { seen } = this;
    const written = this.confirmed?.logEnd ?? null;
    const noted = this.witness.read();
    const reading = session.readFacts();
    const [facts, unseen] = await together([reading, seen && lackOfSighting(session, reading, seen)]);
    if (facts === null) return { facts, lack: null };
    const lack =
      unseen ??
      (await lackOfLog(session, facts, written)) ??
      (await lackOfLog(session, facts, noted && { ...noted, lastIndex: noted.keptIndex }));
    return { facts, lack };
  }
}

/** What the store lacks of a sighting from before `reading` began; null if nothing. */
async function lackOfSighting(
  session: CopySession,
  reading: Promise<StoreFacts | null>,
  { origin, claim, end }: Sighting,
): Promise<string | null> {
  if (origin === null || claim === null) return null;
  const [facts, lacksClaim] = await together([reading, session.lacksClaim(claim)]);
  if (facts === null) return null;
  if (facts.origin?.storeId !== origin.storeId) {
    const isLater = facts.origin !== null && facts.origin.firstRevision > origin.firstRevision;
    return isLater ? null : 'it lacks the history that this process has seen';
  }
  if (lacksClaim) return `it lacks claim ${claim.epoch}, which this process has seen`;
  return lackOfLog(session, facts, end);
}

async function lackOfLog(session: CopySession, facts: StoreFacts, end: LogEnd | null): Promise<string | null> {
  if (end?.storeId !== facts.storeId) return null;
  const isLacking =
    facts.term < end.term ||
    facts.lastIndex < end.lastIndex ||
    (facts.term > end.term && (await session.isOverwritten(end)));
  return isLacking ? `it lacks log entry ${end.lastIndex}, which it had before` : null;
}
