import {
  MAX_TXN_OPERATIONS,
  partitionNames,
  type MemberRecord,
  type PartitionSet,
  type WireOperation,
  type WireRecord,
} from '@latchkey/contracts';
import { LockNotHeldError } from '../errors/latchkey-error.js';
import { jsonOf, putJson, whileHeld } from '../jobs/records.js';
import { untilAborted } from '../jobs/waiting.js';
import { operation } from '../kv/operation.js';
import { toText } from '../kv/text-codec.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { assign, type Assignee, type Assignment } from './assignment.js';
import { followRange, Wakeup } from './follow-range.js';
import type { GroupScope } from './group-scope.js';
import { NameSource } from './name-source.js';

/** How long a group without owners waits for the replicas that start together. */
const GATHER_MS = 3_000;
/** After this, a new coordinator goes on with the stored names, because orphans may be waiting. */
const FIRST_NAMES_MS = 200;

/** Queues for the coordinator's lock, and keeps the assignment current while it holds it. Ends when the signal aborts. */
export async function coordinate(scope: GroupScope, signal: AbortSignal): Promise<void> {
  const { core, keys, settings, retrier } = scope;
  const gatherUntilMs = core.platform.clock.nowMs() + Math.min(GATHER_MS, settings.settleMs);
  await retrier.repeat(signal, async () => {
    const entry = await core.queues.acquire({ space: 'locks', name: keys.coordinatorLock, signal });
    try {
      await untilAborted(new Coordinator(scope, entry, gatherUntilMs).run(), signal);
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
  #hasUnassigned = false;

  constructor(
    private readonly scope: GroupScope,
    private readonly entry: HeldEntry,
    private readonly gatherUntilMs: number,
  ) {
    this.#names = new NameSource(scope, entry.signal, () => this.#wakeup.trigger());
  }

  async run(): Promise<void> {
    const { core, keys } = this.scope;
    const { sleeps } = core.config;
    const { signal } = this.entry;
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
      await this.#write(this.#changes(records, isGathering));
    });
  }

  #changes(records: readonly WireRecord[], isGathering: boolean): readonly WireOperation[] {
    const { keys } = this.scope;
    const stored = new Map(records.map((record) => [record.key, record]));
    const members = this.#members(records);
    const previous = new Map(members.map(({ id }) => [id, namesIn(stored.get(keys.assigned + id))]));
    const storedNames = jsonOf<{ names?: readonly string[] }>(stored.get(keys.names))?.names;
    const set: PartitionSet = this.#names.set ?? { names: storedNames ?? [...previous.values()].flat() };
    const wanted = new Map<string, unknown>([[keys.names, set]]);
    if (!isGathering || [...previous.values()].some((names) => names.length > 0))
      for (const [id, names] of this.#assign(partitionNames(set), members, previous))
        wanted.set(keys.assigned + id, names);
    // Last, so that `refresh()` resolves only when the new names are assigned.
    if (this.#names.outcome !== null) wanted.set(keys.refreshed, this.#names.outcome);
    const changes = records
      .filter(({ key }) => key.startsWith(keys.assigned) && !wanted.has(key))
      .map(({ key }) => operation.delete(key));
    for (const [key, value] of wanted) {
      const record = stored.get(key);
      if (record === undefined || toText(record.value) !== JSON.stringify(value)) changes.push(putJson(key, value));
    }
    return changes;
  }

  #members(records: readonly WireRecord[]): readonly Assignee[] {
    return records
      .filter(({ key, lease }) => key === this.scope.keys.members + lease)
      .sort((one, other) => one.createRevision - other.createRevision)
      .map((record) => {
        const { settled = false, leaving = false, max = null, stuck = [] } = jsonOf<MemberRecord>(record) ?? {};
        return { id: String(record.lease), settled, stuck, max: leaving ? 0 : (max ?? Infinity) };
      });
  }

  #assign(names: readonly string[], members: readonly Assignee[], previous: Assignment): Assignment {
    const { keys, log } = this.scope;
    const capacity = members.reduce((sum, { max }) => sum + max, 0);
    const hasUnassigned = capacity > 0 && capacity < names.length;
    if (hasUnassigned && !this.#hasUnassigned)
      log.warn(
        `${names.length - capacity} of the ${names.length} partitions of ${keys.group} run nowhere, because every member is at its max; add a replica or raise max`,
      );
    this.#hasUnassigned = hasUnassigned;
    return assign(names, members, previous);
  }

  /** A change that is only partly written does no harm: the locks decide, and the next step completes it. */
  async #write(changes: readonly WireOperation[]): Promise<void> {
    const compare = whileHeld(this.entry);
    for (let start = 0; start < changes.length; start += MAX_TXN_OPERATIONS) {
      const success = changes.slice(start, start + MAX_TXN_OPERATIONS);
      const { succeeded } = await this.scope.core.requests.call({ op: 'txn', compare, success, failure: [] });
      if (!succeeded) throw new LockNotHeldError('another member coordinates now');
    }
  }
}

/** The names in a member's `assigned` key. */
export function namesIn(record: WireRecord | undefined): readonly string[] {
  const names = jsonOf<unknown>(record);
  return Array.isArray(names) ? names.filter((name) => typeof name === 'string') : [];
}
