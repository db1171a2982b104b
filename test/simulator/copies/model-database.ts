import type { Change, ProcessEntry, RosterView } from '@latchkey/replica';
import {
  AttachedKeys,
  decodeMeta,
  NewClusterRows,
  revision,
  StateMachine,
  type ApplyResult,
  type Command,
  type StateRow,
} from '@latchkey/state-machine';

/** A claim, a command, or the end of all leases. Copies share these objects, so identity tells one branch from another. */
export type Write =
  | { readonly type: 'claim' }
  | { readonly type: 'command'; readonly command: Command; readonly atMs: number }
  | { readonly type: 'renewal'; readonly to: number; readonly keepsHistoryId: boolean };

type Fingerprints = Readonly<Record<Exclude<Change, 'none'>, number>>;
type Origin = Fingerprints & { readonly storeId: string };

/** What a copy takes along. */
export type Contents = {
  writes: Write[];
  owner: string | null;
  isDeclared: boolean;
  origin: Origin | null;
  entries: Map<string, ProcessEntry>;
  fingerprints: Fingerprints;
};

/** One run of a server with a store, whose state is the real state machine's. */
export class ModelDatabase {
  readonly contents: Contents;
  /** The ids whose processes have a session. */
  readonly sessions: Set<string> = new Set();
  readonly machine: StateMachine = new StateMachine();
  /** The rows that the machine was last restored from. */
  private baseRows: readonly StateRow[] = [];

  constructor(contents: Contents) {
    this.contents = { ...contents, writes: [], entries: new Map(contents.entries) };
    for (const write of contents.writes) this.write(write);
  }

  get place(): string {
    return `${this.contents.fingerprints.run} ${this.contents.fingerprints.tables}`;
  }

  get change(): Change {
    const { origin, fingerprints } = this.contents;
    return (
      (['tables', 'server', 'run'] as const).find((kind) => origin !== null && origin[kind] !== fingerprints[kind]) ??
      'none'
    );
  }

  get view(): RosterView {
    const { owner, entries } = this.contents;
    const processes = [...entries.values()].map((each) => ({
      ...each,
      heartbeat: this.sessions.has(each.id) ? '1' : null,
    }));
    return { owner, unlistedHeartbeat: null, processes };
  }

  copy(): Contents {
    return { ...this.contents, writes: [...this.contents.writes], entries: new Map(this.contents.entries) };
  }

  write(write: Write): ApplyResult | null {
    this.contents.writes.push(write);
    if (write.type === 'renewal') this.endLeases(write);
    if (write.type !== 'command') return null;
    const entry = { index: this.machine.lastApplied + 1, term: 1, proposedAtMs: write.atMs };
    return this.machine.applyBatch({ origin: { type: 'none' }, commands: [write.command] }, entry);
  }

  /** As `renewStore` does it. */
  private endLeases({ to, keepsHistoryId }: Extract<Write, { type: 'renewal' }>): void {
    const changes = [...this.machine.takeChanges()].flat();
    const rows = new Map([...this.baseRows, ...changes].map((row) => [Buffer.from(row.key).toString('hex'), row]));
    const sorted = [...rows].sort(([one], [other]) => (one < other ? -1 : 1));
    const present = sorted.flatMap(([, { key, value }]) => (value === null ? [] : { key, value }));
    const attached = new AttachedKeys();
    attached.note(present);
    for (const meta of present.slice(0, 1).map(decodeMeta)) {
      const raised = { ...meta, revision: revision(to), compactRevision: revision(to), readableFrom: revision(to) };
      const newRows = new NewClusterRows(raised, attached, { keepsHistoryId, keepsTimedHolds: true });
      this.baseRows = [...newRows.take(present), ...newRows.finish()];
      const restore = this.machine.beginRestore();
      restore.add(this.baseRows);
      restore.finish(meta.position);
    }
  }
}
