import {
  MAX_TXN_OPERATIONS,
  partitionNames,
  type CrashRecord,
  type MoveRecord,
  type PartitionSet,
  type RefreshedRecord,
  type WireOperation,
  type WireRecord,
} from '@latchkey/contracts';
import { LockNotHeldError } from '../errors/latchkey-error.js';
import { jsonOf, putJson, whileHeld } from '../jobs/records.js';
import { childController, untilAborted } from '../waiting/races.js';
import { compare } from '../kv/comparison.js';
import { operation } from '../kv/operation.js';
import { toText } from '../kv/text-codec.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { assign, type Assignee, type Assignment, type History } from './assignment.js';
import { blame, isPinned, needsWitness } from './blame.js';
import { followRange, Wakeup } from './follow-range.js';
import type { GroupScope } from './group-scope.js';
import { failuresIn, namesIn, viewOf, type GroupView } from './group-view.js';
import { NameSource, type NamesHealth } from './name-source.js';
import { PendingMoves } from './pending-moves.js';

/** How long a group without owners waits for the replicas that start together. */
const GATHER_MS = 3_000;
/**
 * How long a new coordinator waits for `names`. It then uses the stored names, because partitions without an owner may
 * be waiting.
 */
const FIRST_NAMES_MS = 200;
/** The two comparisons of a nested transaction count against the limit of the enclosing one. */
const MAX_WRITES = MAX_TXN_OPERATIONS - 2;

type Step = {
  readonly moves: ReadonlyMap<string, MoveRecord>;
  readonly pending: ReadonlyMap<string, MoveRecord>;
  readonly isGathering: boolean;
  readonly outcome: RefreshedRecord | null;
};

/** Queues for the coordinator's lock, and keeps the assignment current while it holds it. Ends when the signal aborts. */
export async function coordinate(scope: GroupScope, signal: AbortSignal): Promise<void> {
  const { core, keys, settings, retrier } = scope;
  const gatherUntilMs = core.platform.clock.nowMs() + Math.min(GATHER_MS, settings.settleMs);
  const health: NamesHealth = { error: null };
  await retrier.repeat(signal, async () => {
    const entry = await core.queues.acquire({ space: 'locks', name: keys.coordinatorLock, signal });
    try {
      await untilAborted(new Coordinator(scope, entry, gatherUntilMs, health).run(), signal);
    } finally {
      // Also after a failure, because another member may be able to do the work.
      void entry.release().catch(() => undefined);
    }
  });
}

/** One hold of the coordinator's lock. Each step derives what the keys should be from what they are, and writes the difference. */
class Coordinator {
  readonly #wakeup = new Wakeup();
  readonly #names: NameSource;
  readonly #pending = new PendingMoves();
  #alarm: AbortController | null = null;
  #hasUnassigned = false;

  constructor(
    private readonly scope: GroupScope,
    private readonly entry: HeldEntry,
    private readonly gatherUntilMs: number,
    health: NamesHealth,
  ) {
    this.#names = new NameSource(scope, health, entry.signal, () => this.#wakeup.trigger());
  }

  /** Resolves when the lock is lost, or another member should take it. */
  async run(): Promise<void> {
    const { core, keys } = this.scope;
    const { sleeps } = core;
    const term = childController(this.entry.signal);
    const { signal } = term;
    const gatherMs = this.gatherUntilMs - core.platform.clock.nowMs();
    let isGathering = gatherMs > 0;
    if (isGathering)
      void sleeps.sleep(gatherMs, signal).then(() => {
        isGathering = false;
        this.#wakeup.trigger();
      });
    let firstNames: Promise<unknown> | undefined;
    const range = { from: keys.prefix, to: keys.state };
    await followRange(core, { range, signal, wakeup: this.#wakeup }, async (records) => {
      this.#names.request(records.find(({ key }) => key === keys.refresh)?.modRevision ?? 0);
      await (firstNames ??= sleeps.outlasts(this.#names.start(), FIRST_NAMES_MS));
      const view = viewOf(keys, records);
      const moves = this.#movesInForce(view);
      const pending = await this.#pending.among(this.scope, moves);
      const resigns =
        this.#names.isFailing && view.members.some(({ id, max }) => max > 0 && id !== this.entry.parts.lease.id);
      // The successor may succeed, so it responds to a `refresh()` that is waiting.
      const outcome = resigns && this.#names.hasJustFailed ? null : this.#names.outcome;
      await this.#write(this.#changes(view, { isGathering, outcome, moves, pending }), records);
      this.#wakeAt(this.#pending.dueAtMs, signal);
      if (resigns) term.abort();
    });
  }

  #wakeAt(atMs: number, signal: AbortSignal): void {
    const { sleeps, platform } = this.scope.core;
    this.#alarm?.abort();
    if (atMs === Infinity) return;
    this.#alarm = childController(signal);
    void sleeps
      .sleep(Math.max(1, atMs - platform.clock.nowMs()), this.#alarm.signal)
      .then((hasElapsed) => hasElapsed && this.#wakeup.trigger());
  }

  #changes(view: GroupView, { isGathering, outcome, moves, pending }: Step): readonly WireOperation[] {
    const { keys } = this.scope;
    const { stored, members, previous } = view;
    const storedNames = jsonOf<{ names?: readonly string[] }>(stored.get(keys.names))?.names;
    const set: PartitionSet = this.#names.set ?? { names: storedNames ?? [...previous.values()].flat() };
    const names = partitionNames(set);
    const crashes = this.#crashes(names, stored, previous);
    const wanted = new Map<string, unknown>([[keys.names, set]]);
    // Before the assignments, so that a new owner finds its delay.
    for (const [name, record] of crashes) if (record !== null) wanted.set(keys.crashesOf(name), record);
    const failures = failuresIn(keys, view, names);
    for (const [name, record] of failures) wanted.set(keys.failuresOf(name), record);
    for (const [name, record] of moves) wanted.set(keys.moveOf(name), record);
    const history = { failures, pending, ...this.#placesOf(view, crashes, moves.keys()) };
    if (!isGathering || [...previous.values()].some((share) => share.length > 0)) {
      this.#warnOfUnassigned(names, members);
      for (const [id, share] of assign(names, members, previous, history)) wanted.set(keys.assigned + id, share);
    }
    // Last, so that `refresh()` resolves only when the new names are assigned.
    if (outcome !== null) wanted.set(keys.refreshed, outcome);
    // First, so that a change that is only partly written never counts a death twice.
    const derived = [keys.assigned, keys.crashes, keys.failures, keys.moves];
    const changes = [...stored.keys()]
      .filter((key) => !wanted.has(key) && derived.some((prefix) => key.startsWith(prefix)))
      .map((key) => operation.delete(key));
    for (const [key, value] of wanted) {
      const record = stored.get(key);
      if (record === undefined || toText(record.value) !== JSON.stringify(value)) changes.push(putJson(key, value));
    }
    return changes;
  }

  /**
   * Updates the crash records for members that have died. A member that leaves deletes its assignment, so one that left
   * it behind has died, in whatever way.
   */
  #crashes(
    names: readonly string[],
    stored: ReadonlyMap<string, WireRecord>,
    living: Assignment,
  ): ReadonlyMap<string, CrashRecord | null> {
    const { keys } = this.scope;
    const crashes = new Map(names.map((name) => [name, jsonOf<CrashRecord>(stored.get(keys.crashesOf(name)))]));
    for (const [key, record] of stored) {
      if (!key.startsWith(keys.assigned) || living.has(key.slice(keys.assigned.length))) continue;
      // A living member may already run a name that is assigned twice, and would then never clear its record.
      const taken = new Set([...living.values()].flat());
      const orphans = namesIn(record).filter((name) => crashes.has(name) && !taken.has(name));
      for (const [name, changed] of blame(orphans, crashes)) crashes.set(name, changed);
    }
    return crashes;
  }

  #movesInForce({ stored, previous }: GroupView): ReadonlyMap<string, MoveRecord> {
    const moves = new Map<string, MoveRecord>();
    for (const [id, share] of previous)
      for (const name of share) {
        const record = jsonOf<MoveRecord>(stored.get(this.scope.keys.moveOf(name)));
        if (record?.to === id) moves.set(name, record);
      }
    return moves;
  }

  #placesOf(
    { stored, members, previous }: GroupView,
    crashes: ReadonlyMap<string, CrashRecord | null>,
    moved: Iterable<string>,
  ): History {
    // A member that runs nothing may be of a release that crashes as soon as it does.
    const busy = new Set(members.filter(({ id }) => previous.get(id)?.some((name) => !crashes.get(name)?.delayMs)));
    const pinned = new Set(moved);
    const preferred = new Map<string, ReadonlySet<string>>();
    const newcomers = new Map<string, ReadonlySet<string>>();
    for (const [name, record] of crashes) {
      const passedOn = stored.get(this.scope.keys.failuresOf(name))?.modRevision;
      // Not for a suspect, or a newcomer in a crash loop would take it at each start.
      if (passedOn !== undefined && record === null && !pinned.has(name))
        newcomers.set(name, new Set(members.filter(({ joinRevision }) => joinRevision > passedOn).map(({ id }) => id)));
      if (isPinned(record)) pinned.add(name);
      if (!needsWitness(record)) continue;
      const firstDeath = stored.get(this.scope.keys.crashesOf(name))?.createRevision ?? 0;
      const older = members.filter(({ joinRevision }) => joinRevision < firstDeath);
      const witnesses = older.some((each) => busy.has(each)) ? older.filter((each) => busy.has(each)) : older;
      preferred.set(name, new Set(witnesses.map(({ id }) => id)));
      if (witnesses.length > 0) pinned.add(name);
    }
    return { pinned, preferred, newcomers };
  }

  #warnOfUnassigned(names: readonly string[], members: readonly Assignee[]): void {
    const { keys, log } = this.scope;
    const capacity = members.reduce((sum, { max }) => sum + max, 0);
    const hasUnassigned = capacity > 0 && capacity < names.length;
    if (hasUnassigned && !this.#hasUnassigned)
      log.warn(
        `${names.length - capacity} of the ${names.length} partitions of ${keys.group} run nowhere, because every member is at its max; add a replica or raise max`,
      );
    this.#hasUnassigned = hasUnassigned;
  }

  /** Writes the changes. A partial write does no harm: the locks decide, and the next step completes it. */
  async #write(changes: readonly WireOperation[], read: readonly WireRecord[]): Promise<void> {
    const { core, keys } = this.scope;
    // An operator's move changes the assignment too. It must not be overwritten, and it triggers another step.
    const revision = read.reduce((latest, { modRevision }) => Math.max(latest, modRevision), 0);
    const noNewMove = compare({ prefix: keys.moves }).modRevision.lessThan(revision + 1);
    const failure = [operation.txn({ compare: whileHeld(this.entry), success: [], failure: [] })];
    const request = { op: 'txn', compare: [...whileHeld(this.entry), noNewMove], failure } as const;
    for (let start = 0; start < changes.length; start += MAX_WRITES) {
      const success = changes.slice(start, start + MAX_WRITES);
      const {
        succeeded,
        responses: [held],
      } = await core.requests.call({ ...request, success });
      if (succeeded) continue;
      if (held?.op === 'txn' && held.succeeded) return;
      throw new LockNotHeldError('another member coordinates now');
    }
  }
}
