import type { LeaseId } from '../ids.js';
import { invariant } from '../invariant.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { checkRows } from '../rows/corrupt-state-rows.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { audienceBytes } from './audience.js';
import { rolloutTables, rowName } from './rollout-rows.js';
import { PARTICIPANT_STATES, type Participant, type ParticipantCounts, type Rollout } from './rollout.js';

export const MAX_RUNNING_ROLLOUTS = 100;
/**
 * Keys and instances of all running roll-outs together. One write can abort them all, and must do so without a pause.
 */
export const MAX_ROLLOUT_PARTS = 20_000;
/**
 * Plans have limits of their own, so that they never keep a roll-out from starting. `MAX_ROLLOUT_PARTS` applies to them
 * separately.
 */
export const MAX_RUNNING_PLANS = 64;
export const MAX_PLANS_PER_NAMESPACE = 8;
export const KEPT_ROLLOUTS = 1_000;
export const KEPT_ROLLOUTS_PER_NAMESPACE = 20;

/** The proposed values, by key relative to the roll-out's prefix, in the order of the change. Null deletes the key. */
export type Candidate = ReadonlyMap<string, Uint8Array | null>;

export type RunningRollout = {
  readonly rollout: Rollout;
  readonly candidate: Candidate;
  /** In no fixed order. */
  readonly participants: ReadonlyMap<LeaseId, Participant>;
};

export type RolloutsReader = {
  /** Running and recent ones, plans among them, oldest first. */
  readonly all: ReadonlyMap<number, Rollout>;
  /** By `slotOf`, oldest first. */
  readonly running: ReadonlyMap<string, RunningRollout>;
  /** The newest roll-out is never dropped, so ids are not reused. */
  readonly nextId: number;
};

/** The key in `running`: the namespace prefix for a roll-out, and the id for a plan. The two cannot collide. */
const slotOf = ({ isPlan, prefix, id }: Rollout): string => (isPlan ? `${id}` : prefix);

export function runningWithId({ all, running }: RolloutsReader, id: number): RunningRollout | undefined {
  const rollout = all.get(id);
  const found = rollout && running.get(slotOf(rollout));
  return found?.rollout.id === id ? found : undefined;
}

type Running = {
  rollout: Rollout;
  readonly candidate: Map<string, Uint8Array | null>;
  participants: Map<LeaseId, Participant>;
};

const COUNTS = ['instanceCount', 'acceptedCount', 'canaryCount', 'appliedCount'] as const;

/** Stores the roll-outs of all namespaces. The rules for changing them are in `transitions.ts`. */
export class Rollouts implements RolloutsReader {
  readonly #tables = rolloutTables();
  readonly #all = new Map<number, Rollout>();
  readonly #running = new Map<string, Running>();
  #frozen: RolloutsReader | null = null;
  #lastId = 0;
  #byteCount = 0;

  get all(): ReadonlyMap<number, Rollout> {
    return this.#all;
  }

  /** The values are live objects, which are updated in place until their roll-out ends. */
  get running(): ReadonlyMap<string, RunningRollout> {
    return this.#running;
  }

  /** The state before an unfinished entry: a canary must not learn of a promotion before its settings can be read. */
  get reader(): RolloutsReader {
    return this.#frozen ?? this;
  }

  get nextId(): number {
    return this.#lastId + 1;
  }

  get partCount(): number {
    return this.#tables.writes.all.size + this.#tables.participants.all.size;
  }

  /** What counts against the quota. */
  get byteCount(): number {
    return this.#byteCount + this.partCount * RECORD_OVERHEAD_BYTES;
  }

  freeze(): void {
    const running = new Map(Array.from(this.#running, ([prefix, each]) => [prefix, { ...each }]));
    this.#frozen = { all: new Map(this.#all), running, nextId: this.nextId };
  }

  thaw(): void {
    this.#frozen = null;
  }

  runningWithId(id: number): RunningRollout | undefined {
    return runningWithId(this, id);
  }

  start(rollout: Rollout, candidate: Candidate): RunningRollout {
    const { id } = rollout;
    this.#store(rollout);
    const running = this.#begin(rollout);
    for (const [name, value] of candidate) {
      this.#tables.writes.set(rowName(id) + rowName(running.candidate.size), { id, name, value });
      this.#addWrite(running, name, value);
    }
    this.#forgetOld(rollout.prefix);
    return running;
  }

  update(of: RunningRollout, change: Partial<Rollout>): void {
    const running = this.#mutable(of);
    running.rollout = { ...running.rollout, ...change };
    this.#store(running.rollout);
  }

  /** Adds, changes or (null) removes participants, and updates the roll-out's counts. */
  setParticipants(of: RunningRollout, changes: Iterable<readonly [LeaseId, Participant | null]>): void {
    const running = this.#mutable(of);
    const { id, instanceCount, acceptedCount, canaryCount, appliedCount } = running.rollout;
    if (this.#frozen?.running.get(slotOf(running.rollout))?.participants === running.participants)
      running.participants = new Map(running.participants);
    const counts = { instanceCount, acceptedCount, canaryCount, appliedCount };
    for (const [leaseId, participant] of changes) {
      count(counts, running.participants.get(leaseId) ?? null, -1);
      count(counts, participant, 1);
      if (participant === null) {
        running.participants.delete(leaseId);
        this.#tables.participants.delete(rowName(id) + leaseId);
      } else {
        running.participants.set(leaseId, participant);
        this.#tables.participants.set(rowName(id) + leaseId, { ...participant, id, leaseId });
      }
    }
    this.update(running, counts);
  }

  /** Drops the candidate and the participants. The record stays, with the counts that it had. */
  end(of: RunningRollout, outcome: Partial<Rollout>): void {
    this.update(of, { ...outcome, sync: null });
    const { id } = of.rollout;
    for (const [index, [name, value]] of [...of.candidate].entries()) {
      this.#tables.writes.delete(rowName(id) + rowName(index));
      this.#byteCount -= name.length + (value?.length ?? 0);
    }
    for (const leaseId of of.participants.keys()) this.#tables.participants.delete(rowName(id) + leaseId);
    this.#running.delete(slotOf(of.rollout));
  }

  /** A purge also drops the values that roll-outs keep: of one setting, or of all if `name` is empty. */
  forgetTried(prefix: string, name: string): void {
    for (const rollout of this.#all.values()) {
      if (rollout.prefix !== prefix || rollout.tried.length === 0) continue;
      const tried = rollout.tried.filter((each) => name !== '' && each.name !== name);
      const running = this.runningWithId(rollout.id);
      if (running === undefined) this.#store({ ...rollout, tried });
      else this.update(running, { tried });
    }
  }

  takeChanges(): readonly (() => StateRowChange)[] {
    const { records, writes, participants } = this.#tables;
    return [records, writes, participants].flatMap((table) => table.takeChanges());
  }

  /** Takes rows in key order. @throws CorruptStateRows or MalformedCommandBatch */
  restore(row: StateRow): void {
    const { records, writes, participants } = this.#tables;
    if (row.key[0] === SECTIONS.rollouts) {
      const rollout = records.restore(row);
      this.#index(rollout);
      if (rollout.phase !== 'promoted' && rollout.phase !== 'aborted') this.#begin(rollout);
    } else if (row.key[0] === SECTIONS.rolloutWrites) {
      const { id, name, value } = writes.restore(row);
      this.#addWrite(this.#restored(id), name, value);
    } else {
      const { id, leaseId, ...participant } = participants.restore(row);
      this.#restored(id).participants.set(leaseId, participant);
    }
  }

  #restored(id: number): Running {
    const running = this.runningWithId(id);
    checkRows(running !== undefined, `a part of roll-out ${id}, which does not run`);
    return this.#mutable(running);
  }

  #mutable(of: RunningRollout): Running {
    const running = this.#running.get(slotOf(of.rollout));
    invariant(running === of, 'a roll-out was changed after its end');
    return running;
  }

  #begin(rollout: Rollout): Running {
    const running: Running = { rollout, candidate: new Map(), participants: new Map() };
    this.#running.set(slotOf(rollout), running);
    return running;
  }

  #addWrite(running: Running, name: string, value: Uint8Array | null): void {
    running.candidate.set(name, value);
    this.#byteCount += name.length + (value?.length ?? 0);
  }

  #store(rollout: Rollout): void {
    this.#tables.records.set(rowName(rollout.id), rollout);
    this.#index(rollout);
  }

  #index(rollout: Rollout): void {
    this.#byteCount += bytesOf(rollout) - bytesOf(this.#all.get(rollout.id));
    this.#all.set(rollout.id, rollout);
    this.#lastId = Math.max(this.#lastId, rollout.id);
  }

  /**
   * Enforces the history limits after a roll-out was added, so at most one must be dropped. Also drops ended plans,
   * which were kept only to preserve `nextId`.
   */
  #forgetOld(prefix: string): void {
    const isOver = ({ id }: Rollout): boolean => this.runningWithId(id) === undefined;
    const all = [...this.#all.values()].filter(({ isPlan }) => !isPlan);
    const ofNamespace = all.filter((rollout) => rollout.prefix === prefix);
    const overLimit =
      ofNamespace.length > KEPT_ROLLOUTS_PER_NAMESPACE ? ofNamespace : all.length > KEPT_ROLLOUTS ? all : [];
    const oldest = overLimit.find(isOver);
    for (const rollout of this.#all.values()) {
      if (rollout.isPlan ? !isOver(rollout) : rollout !== oldest) continue;
      this.#tables.records.delete(rowName(rollout.id));
      this.#all.delete(rollout.id);
      this.#byteCount -= bytesOf(rollout);
    }
  }
}

/** A participant counts in every count up to that of its state. */
function count(counts: Record<keyof ParticipantCounts, number>, participant: Participant | null, by: number): void {
  if (participant === null) return;
  for (const name of COUNTS.slice(0, PARTICIPANT_STATES.indexOf(participant.state) + 1)) counts[name] += by;
}

function bytesOf(rollout: Rollout | undefined): number {
  if (rollout === undefined) return 0;
  const { prefix, author, comment, keys, plan, abort, findings, tried, audience } = rollout;
  const parts = [
    ...[prefix, author, comment, abort?.detail ?? '', ...keys, ...plan.labels.flat()],
    ...(findings === null ? [] : [...findings.unused, ...findings.defaulted, ...findings.masked]),
    ...tried.flatMap(({ before, after }) => [before ?? '', after ?? '']),
  ];
  return parts.reduce((sum, part) => sum + part.length, RECORD_OVERHEAD_BYTES + audienceBytes(audience));
}
