import type { Stores } from '@latchkey/node-service';
import {
  markOf,
  type Change,
  type ClaimMark,
  type LogEnd,
  type Origin,
  type OwnerSession,
  type ProcessEntry,
  type RosterView,
  type ServerFingerprint,
  type Sighting,
  type StoreFacts,
} from '@latchkey/replica';
import { MemoryCheckpointStore, MemoryDisk, MemoryIdentityStore, MemoryLogStore } from '@latchkey/storage-memory';
import type { StoryClock } from './story-clock.js';

export type Move = Exclude<Change, 'none'>;

/** A text as long as a UUID, whose two halves both depend on `serial`. */
export const uuidOf = (serial: number): string => `${serial}`.padStart(18, '0').repeat(2);

/** Postgres behind the port of `CopyWatch`: one run of a server, with a store and a roster. It decides nothing. */
export class SimulatedDatabase implements OwnerSession {
  readonly disk: MemoryDisk;
  owner: string | null = null;
  origin: Origin | null = null;
  entries: Map<string, ProcessEntry> = new Map();
  /** The ids whose processes have a session. */
  readonly sessions: Set<string> = new Set();
  /** When the server started, when it was promoted, and when the tables were restored. */
  fingerprints: Readonly<Record<Move, number>> = { run: 0, server: 0, tables: 0 };
  isMarkedLost = false;
  isRestoring = false;
  whyRunIsUnknown: string | null = null;

  constructor(private readonly clock: StoryClock) {
    this.disk = new MemoryDisk(uuidOf(clock.tick()), () => clock.tick());
  }

  get end(): LogEnd {
    const { identity, hardState, base, entries } = this.disk;
    return { storeId: identity.storeId, term: hardState.currentTerm, lastIndex: base.index + entries.length };
  }

  get sighting(): Sighting {
    const { run, tables } = this.fingerprints;
    const { epoch, claims } = this.disk.identity;
    const claim = claims.find((each) => each.epoch === epoch) ?? null;
    return { place: `${run} ${tables}`, tables: `${tables}`, origin: this.origin, claim, end: this.end };
  }

  get view(): RosterView {
    const processes = [...this.entries.values()].map((each) => ({
      ...each,
      heartbeat: this.sessions.has(each.id) ? '1' : null,
    }));
    return { owner: this.owner, unlistedHeartbeat: null, processes };
  }

  /** The present contents, without sessions. `move` says which fingerprint changes. */
  copy(move?: Move): SimulatedDatabase {
    const { clock, owner, origin, isMarkedLost, fingerprints } = this;
    const { hardState, base, entries, checkpoint, identity } = this.disk;
    const copy = new SimulatedDatabase(clock);
    Object.assign(copy, { owner, origin, isMarkedLost, fingerprints, entries: new Map(this.entries) });
    Object.assign(copy.disk, { hardState, base, checkpoint, entries: [...entries], identity: { ...identity } });
    if (move === 'tables') copy.fingerprints = { ...fingerprints, tables: clock.tick() };
    else if (move !== undefined) copy.fingerprints = { ...fingerprints, run: clock.tick(), [move]: clock.tick() };
    return copy;
  }

  claim(owner: string): void {
    this.owner = owner;
    this.disk.claim();
  }

  stores(): Stores {
    const { disk } = this;
    return {
      logStore: new MemoryLogStore(disk),
      checkpoints: new MemoryCheckpointStore(disk),
      identity: new MemoryIdentityStore(disk),
      verifier: null,
    };
  }

  async readPlace(): Promise<string> {
    return this.sighting.place;
  }

  async readServer(): Promise<ServerFingerprint> {
    return { text: `${this.fingerprints.server}`, wasNeverPromoted: this.fingerprints.server === 0 };
  }

  async readFacts(): Promise<StoreFacts | null> {
    const { owner, isMarkedLost, clock, fingerprints } = this;
    const { place, tables, origin } = this.sighting;
    if (owner === null) return null;
    return {
      ...this.end,
      owner,
      place,
      tables,
      origin,
      isMarkedLost,
      hasLed: this.disk.hardState.votedFor !== null,
      wasCreatedInPlace: fingerprints.tables === 0,
      nowMs: clock.wallTimeMs(),
      serverAgeMs: clock.nowMs() - fingerprints.run,
    };
  }

  async isWhole(): Promise<boolean> {
    return !this.isRestoring;
  }

  async lacksClaim({ epoch, mark }: ClaimMark): Promise<boolean> {
    const { identity } = this.disk;
    return identity.epoch < epoch || (markOf(identity.claims, epoch) ?? mark) !== mark;
  }

  async isOverwritten({ lastIndex, term }: LogEnd): Promise<boolean> {
    return this.disk.entries.some((entry) => entry.index === lastIndex && entry.term > term);
  }

  async replaceStoreId({ from, to }: { readonly from: string; readonly to: string }): Promise<void> {
    if (this.end.storeId === from) this.disk.identity.storeId = to;
  }

  async writeOrigin(
    { owner, storeId, lastIndex }: Pick<StoreFacts, 'owner' | 'storeId' | 'lastIndex'>,
    origin: Origin,
  ): Promise<boolean> {
    const isExpected = owner === this.owner && storeId === this.end.storeId && lastIndex === this.end.lastIndex;
    if (!isExpected || origin.place !== this.sighting.place) return false;
    this.origin = origin;
    this.disk.identity.storeId = origin.storeId;
    return true;
  }

  async eraseLoss(): Promise<void> {
    this.isMarkedLost = false;
  }

  async checkDurability(): Promise<void> {}

  async skipUsedGenerations(): Promise<void> {}
}
