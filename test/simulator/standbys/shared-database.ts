import type { ProcessEntry, RosterView } from '@latchkey/replica';
import { MemoryProcess } from '@latchkey/storage-memory';
import type { SimulatedDisk } from '../disk/disk-access.js';
import type { Random } from '../world/random.js';
import type { World } from '../world/world.js';

const ONE_WAY_MS = { min: 0.1, max: 1.5 };

/** A connection that carries the heartbeat of the candidate `id`. */
export type Session = { id: string | null; heartbeat: string; readonly isPooled: boolean; readonly notify: () => void };

/** The database of all processes: the node's disk, its owner, and the roster's rows and sessions. */
export class SharedDatabase {
  owner: string | null = null;
  readonly sessions: Set<Session> = new Set();
  /** Until then it refuses connections. */
  downUntilMs = 0;
  /** Until then no statement ends. A stall of the disk alone spares heartbeats. */
  stalledUntilMs = 0;
  /** Until then each statement takes `minMs` to `maxMs` longer. */
  slowness: { untilMs: number; minMs?: number; maxMs: number } = { untilMs: 0, maxMs: 0 };
  /** Added to each step of a roster's new connection. */
  loginStepMs = 0;
  private readonly rows = new Map<string, { readonly entry: ProcessEntry; readonly session: Session }>();
  /** The heartbeats of pooled processes, by name. They outlast their connections. */
  private readonly counters = new Map<string, Session>();
  private beatCount = 0;

  constructor(
    private readonly world: World,
    private readonly random: Random,
    readonly disk: SimulatedDisk,
    private readonly onClaimed: (id: string) => void,
  ) {}

  get isDown(): boolean {
    return this.world.nowMs < this.downUntilMs;
  }

  oneWayMs(): number {
    return this.random.between(ONE_WAY_MS.min, ONE_WAY_MS.max);
  }

  delayMs(): number {
    // A statement that stayed slow on a database that is quick again would look like a cut link.
    const leftMs = this.slowness.untilMs - this.world.nowMs;
    return leftMs > 0 ? Math.min(leftMs, this.random.between(this.slowness.minMs ?? 0, this.slowness.maxMs)) : 0;
  }

  restart(durationMs: number): void {
    this.disconnect(durationMs);
    this.counters.clear();
  }

  disconnect(durationMs: number): void {
    this.downUntilMs = this.world.nowMs + durationMs;
    this.sessions.clear();
  }

  stall(durationMs: number): void {
    this.stalledUntilMs = this.disk.health.stalledUntilMs = this.world.nowMs + durationMs;
  }

  publish(session: Session, entry: ProcessEntry): void {
    if (session.id !== entry.id) session.heartbeat = String((this.beatCount += 1));
    session.id = entry.id;
    this.rows.set(entry.id, { entry, session });
    if (session.isPooled) this.counters.set(entry.name, session);
    for (const other of this.sessions) if (other !== session && !other.isPooled) other.notify();
  }

  releaseCounter(session: Session): void {
    for (const [name, each] of this.counters) if (each === session) this.counters.delete(name);
  }

  beat(own: Session): RosterView {
    own.heartbeat = String((this.beatCount += 1));
    const processes = [...this.rows.values()].map(({ entry, session }) => {
      const { isPooled } = session;
      const isKept = isPooled ? this.counters.get(entry.name) === session : this.sessions.has(session);
      return { ...entry, isPooled, heartbeat: isKept && session.id === entry.id ? session.heartbeat : null };
    });
    return { owner: this.owner, unlistedHeartbeat: null, processes };
  }

  forget(ids: readonly string[]): void {
    for (const id of ids) if (id !== this.owner) this.rows.delete(id);
  }

  /** Fences the previous owner at once, before the new one has loaded anything. */
  claim(id: string, previousOwner: string | null): void {
    if (this.owner !== previousOwner) return;
    const { memory } = this.disk.image;
    memory.owner = new MemoryProcess();
    memory.claim();
    this.owner = id;
    this.onClaimed(id);
  }
}
