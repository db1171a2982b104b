import type { CopyReport, Home, ListedProcess, RosterView } from '../ports/roster.js';
import type { Change, Witnesses } from './verdict.js';

/** How long the others have to report. They try to reconnect five times a second. */
const WAIT_MS = 2_000;
/** The same if the leases depend on it. */
const WAIT_FOR_LEASES_MS = 5_000;
/** Behind a pooler, the heartbeat of a dead process only stands still. The election replaces an owner after as long. */
const POOLED_SILENCE_MS = 2_500;
const MAX_DEPARTED = 16;
/** Stands for an owner without standbys, which never reports. */
const UNLISTED = 'unlisted';

export type RollCallQuestion = {
  readonly place: string;
  /** The store's id at its origin. */
  readonly storeId: string;
  readonly change: Change;
  readonly isLossKnown: boolean;
};

export type RollCallResult = {
  readonly witnesses: Witnesses;
  /** The id of the store that a process has served or stood by for, before it found this one in its place. */
  readonly predecessor: string | null;
  /** For how long after this process's own report a further one could change the result. */
  readonly patienceMs: number;
};

/**
 * Finds out, after the database has changed, whether every process that could have served it has compared it with its
 * memory. A place names some tables on one run of a server. Processes go by their public keys, which outlast their ids.
 */
export class RollCall {
  private place = '';
  private home: Home | null = null;
  /** The peers that had a session when this process last read the roster at home. */
  private present: readonly string[] | null = null;
  /** When this process first read each heartbeat of that roster. */
  private firstReadAtMs = new Map<string, number>();
  /** The peers that this process has last seen leave. Another one's report can be a heartbeat behind. */
  private departed: readonly string[] = [];
  /** The latest entries read at `place`. The owner removes that of a stopped process, but its report still counts. */
  private readonly listed = new Map<string, ListedProcess>();

  /** What this process publishes. */
  get report(): CopyReport {
    return { place: this.place, from: this.home?.place === this.place ? null : this.home };
  }

  /** The last place at which this process has seen the store in good order. */
  get homePlace(): string | null {
    return this.home?.place ?? null;
  }

  /** Call once this process has found nothing missing at `place`, or has durably declared the loss. */
  compared(place: string): void {
    if (place !== this.place) this.listed.clear();
    this.place = place;
  }

  /**
   * Takes a view of the place that was last compared.
   * @param storeId null unless the store is known to be complete there
   * @param nowMs by a monotonic clock
   */
  take({ owner, processes }: RosterView, storeId: string | null, nowMs: number): void {
    if (storeId !== null) {
      const peers = processes.filter(({ state }) => state !== 'stopping').map(keyOf);
      if (owner !== null && !processes.some(({ id }) => id === owner)) peers.push(UNLISTED);
      const known = [...this.departed, ...(this.home?.peers ?? [])];
      this.departed = known.filter((key) => !peers.includes(key)).slice(-MAX_DEPARTED);
      const present = (this.present = this.notePresent(processes, nowMs));
      this.home = { place: this.place, storeId, peers, absent: peers.filter((key) => !present.includes(key)) };
      this.listed.clear();
    }
    for (const each of processes) {
      // A process that has taken a new id is listed under both for a while.
      const known = this.listed.get(keyOf(each));
      const isKnownBetter =
        this.hasReported(known) || (each.heartbeat === null && typeof known?.heartbeat === 'string');
      if (this.hasReported(each) || !isKnownBetter) this.listed.set(keyOf(each), each);
    }
  }

  /** Null until this process has read the roster at the place. */
  result({ place, storeId, change, isLossKnown }: RollCallQuestion): RollCallResult | null {
    if (place !== this.place || this.listed.size === 0) return null;
    const entries = [...this.listed.values()];
    const homes = entries.flatMap(({ report }) => (report?.place === place ? (report.from ?? []) : []));
    const peers = new Set(homes.flatMap((home) => (home.storeId === storeId ? home.peers : [])));
    for (const key of this.departed) if (!this.listed.has(key)) peers.delete(key);
    const missing = [...peers, ...this.listed.keys()].filter((key) => !this.isAccountedFor(key));
    const isMissing = missing.length > 0;
    const predecessor = homes[0]?.storeId ?? null;
    const running = [...peers].filter((key) => this.listed.get(key)?.state !== 'stopping');
    const witnesses = peers.size === 0 ? 'none' : isMissing ? 'some' : running.length > 1 ? 'all' : 'sole';
    // A jump costs less than a wait for a process that was gone before the restart.
    const wasGone = (key: string): boolean =>
      this.present?.includes(key) === false || homes.some(({ absent }) => absent?.includes(key) === true);
    const isHopeless = change === 'run' && missing.every(wasGone);
    if (!isMissing || isHopeless) return { witnesses, predecessor, patienceMs: 0 };
    if (isLossKnown) return { witnesses, predecessor, patienceMs: predecessor === null ? WAIT_MS : 0 };
    return {
      witnesses,
      predecessor,
      patienceMs: witnesses === 'some' && change !== 'run' ? WAIT_FOR_LEASES_MS : WAIT_MS,
    };
  }

  private notePresent(processes: readonly ListedProcess[], nowMs: number): readonly string[] {
    const before = this.firstReadAtMs;
    this.firstReadAtMs = new Map();
    return processes.flatMap((each) => {
      if (each.heartbeat === null) return [];
      const beat = `${each.id} ${each.heartbeat}`;
      const sinceMs = before.get(beat) ?? nowMs;
      this.firstReadAtMs.set(beat, sinceMs);
      return each.isPooled === true && nowMs - sinceMs >= POOLED_SILENCE_MS ? [] : keyOf(each);
    });
  }

  private hasReported(entry: ListedProcess | undefined): boolean {
    return entry?.report?.place === this.place;
  }

  /** A copy that has a process's farewell also has all its writes. */
  private isAccountedFor(key: string): boolean {
    const entry = this.listed.get(key);
    return entry?.state === 'stopping' || this.hasReported(entry);
  }
}

const keyOf = ({ contact }: ListedProcess): string => contact.publicKey;
