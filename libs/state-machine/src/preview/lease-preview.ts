import type { Steps } from '@latchkey/scheduler/steps';
import { isBehaviour } from '../migrations/behaviour-flags.js';
import { decodeEntry } from '../codec/batch-group.js';
import type { CommandOf, CommandOrigin } from '../commands.js';
import type { LeaseId } from '../ids.js';
import { parseLockKey, queueKey } from '../locks/queue-key.js';
import { isRecord } from '../mvcc/key-history.js';
import { decodeMeta, metaRow } from '../rows/section-rows.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';
import { decodeVersionRow } from '../rows/version-rows.js';
import type { StateReader } from '../state-machine-api.js';
import { StateMachine } from '../state-machine.js';
import type { EntryMeta } from '../state-machine-api.js';
import { noteEffect, type Tail } from './command-effects.js';
import { QueueActivity } from './queue-activity.js';

/** The sections that a preview needs. None of them grows with the keys or their history. */
export const PREVIEW_SECTIONS: readonly number[] = [
  SECTIONS.meta,
  SECTIONS.leases,
  SECTIONS.endedLeases,
  SECTIONS.cluster,
  SECTIONS.authMarks,
  SECTIONS.credentials,
  SECTIONS.roles,
  SECTIONS.leaseOwners,
  SECTIONS.logins,
];
const ROWS_PER_STEP = 512;

/** A timed hold that the tail may have started, and `QueueActivity.clearedCount` before it did. */
type RecentHold = { readonly keys: string[]; readonly clearedCount: number };

/**
 * Tells which leases a full load will find alive, without the key space. It restores a state without keys, executes the
 * few commands that need none, and knows nothing of a lease that another command may have ended.
 * See docs/internals/decisions/0048-early-renewals.md.
 */
export class LeasePreview {
  readonly #machine = new StateMachine();
  readonly #doubted = new Set<LeaseId>();
  /** The terms of the first grant of each lease in the tail. */
  readonly #grants = new Map<LeaseId, string>();
  /** For a lease that may have any of several TTLs, the lowest. */
  readonly #lowestTtlsMs = new Map<LeaseId, number>();
  readonly #recentHolds = new Map<LeaseId, RecentHold>();
  /** Most holds end a few entries later, so their grants wait until something depends on them. */
  readonly #deferredGrants = new Map<LeaseId, () => void>();
  readonly #queues = new QueueActivity();
  /** The checkpoint's queue keys, by lease and fencing token. */
  readonly #queueKeys = new Map<LeaseId | null, Map<number, string[]>>();
  #hasQueueKeys = false;
  #isUsable = true;

  /** `revision` is the checkpoint's. */
  get reader(): Pick<StateReader, 'auth' | 'clusterVersion' | 'historyId' | 'leaseCount' | 'revision'> {
    this.#grantDeferred();
    return this.#machine;
  }

  /** @param rows those of `PREVIEW_SECTIONS` in key order; none without a checkpoint @throws CorruptStateRows */
  *restore(rows: readonly StateRow[]): Steps {
    if (rows[0] === undefined) return;
    const { position, revision, hash } = decodeMeta(rows[0]);
    const restore = this.#machine.beginRestore();
    restore.add([metaRow({ position, revision, hash, compactRevision: revision, readableFrom: revision })]);
    for (let start = 1; start < rows.length; start += ROWS_PER_STEP) {
      restore.add(rows.slice(start, start + ROWS_PER_STEP));
      yield;
    }
    restore.finish(position);
  }

  /** Call with each command entry after the checkpoint, in order. */
  follow({ command: bytes, term, proposedAtMs }: Omit<EntryMeta, 'index'> & { readonly command: Uint8Array }): void {
    const behaviour = bytes[0];
    for (const batch of decodeEntry(bytes)) {
      // A newer build may understand it.
      if (batch === null || !isBehaviour(behaviour)) return void (this.#isUsable = false);
      const tail = this.#tailFor(batch.origin, (command) => {
        const entry = { index: this.#machine.lastApplied + 1, term, proposedAtMs };
        this.#machine.applyBatch({ origin: { ...batch.origin, type: 'none' }, commands: [command] }, entry, behaviour);
      });
      for (const command of batch.commands) noteEffect(command, tail);
    }
  }

  /** The TTL that any later leader will count in full for this lease. Null if that is not certain. */
  ttlMsOf(leaseId: LeaseId): number | null {
    const lease = this.#lease(leaseId);
    return lease?.remainingTtlMs === null && !this.#lowestTtlsMs.has(leaseId) ? this.leastMsOf(leaseId) : null;
  }

  /** The least time that any later leader will count for this lease. Null if it may have ended. */
  leastMsOf(leaseId: LeaseId): number | null {
    const lease = this.#lease(leaseId);
    if (lease === null || !this.#isUsable || this.#doubted.has(leaseId) || this.#mayLackItsKey(leaseId)) return null;
    return Math.min(lease.remainingTtlMs ?? lease.ttlMs, this.#lowestTtlsMs.get(leaseId) ?? Infinity);
  }

  isHold(leaseId: LeaseId): boolean {
    return this.#recentHolds.has(leaseId) || this.#machine.lease(leaseId)?.isHold === true;
  }

  /** Whether it takes `addQueueKeys` to tell that this timed hold was not released by force. */
  needsQueueKeys(leaseId: LeaseId): boolean {
    return this.#queues.clearedCount > 0 && this.#machine.lease(leaseId)?.isHold === true;
  }

  /** Notes a change of the TTL that may or may not take effect. */
  #mayGetTtl(leaseId: LeaseId, ttlMs: number): void {
    const presentMs = this.#lease(leaseId)?.ttlMs ?? ttlMs;
    if (ttlMs !== presentMs)
      this.#lowestTtlsMs.set(leaseId, Math.min(ttlMs, presentMs, this.#lowestTtlsMs.get(leaseId) ?? Infinity));
  }

  *renewable(): Iterable<LeaseId> {
    this.#grantDeferred();
    for (const { leaseId } of this.#machine.leases()) if (this.ttlMsOf(leaseId) !== null) yield leaseId;
  }

  /** @param rows the checkpoint's newest version of each key under `QUEUE_PREFIXES` @throws CorruptStateRows */
  *addQueueKeys(rows: readonly StateRow[]): Steps {
    for (const row of rows) {
      const { version } = decodeVersionRow(row);
      if (!isRecord(version)) continue;
      const { leaseId, createRevision, key } = version;
      const byToken = this.#queueKeys.get(leaseId) ?? new Map<number, string[]>();
      this.#queueKeys.set(leaseId, byToken.set(createRevision, [...(byToken.get(createRevision) ?? []), key]));
      yield 1;
    }
    this.#hasQueueKeys = true;
  }

  /**
   * Whether nothing has taken these grants from a live lease. Tokens up to `reader.revision` need `addQueueKeys`. Later ones
   * cannot be told apart, so they count as kept only if all of the lease's later entries are.
   */
  keeps(leaseId: LeaseId, tokens: readonly number[]): boolean {
    // The keys of a timed hold name the session that acquired it, and last as long as the hold.
    const isKept = (key: string): boolean =>
      this.#queues.keeps(leaseId, key) || (this.isHold(leaseId) && (parseLockKey(key)?.leaseId ?? leaseId) !== leaseId);
    let recentCount = 0;
    for (const token of new Set(tokens)) {
      const keys = this.#queueKeys.get(leaseId)?.get(token);
      if (token > this.#machine.revision) recentCount += 1;
      else if (keys?.every(isKept) !== true) return false;
    }
    return recentCount === 0 || recentCount <= this.#queues.openCount(leaseId);
  }

  /** A timed hold ends with any of its keys. */
  #mayLackItsKey(leaseId: LeaseId): boolean {
    const recent = this.#recentHolds.get(leaseId);
    if (recent !== undefined) return recent.keys.some((key) => this.#queues.isCleared(key, recent.clearedCount));
    if (!this.needsQueueKeys(leaseId)) return false;
    const byToken = this.#hasQueueKeys ? this.#queueKeys.get(leaseId) : undefined;
    return byToken === undefined || [...byToken.values()].flat().some((key) => this.#queues.isCleared(key));
  }

  #lease(leaseId: LeaseId): ReturnType<StateReader['lease']> {
    this.#grantDeferred();
    return this.#machine.lease(leaseId);
  }

  #grantDeferred(): void {
    if (this.#deferredGrants.size === 0) return;
    for (const grant of this.#deferredGrants.values()) grant();
    this.#deferredGrants.clear();
  }

  #doubt(leaseId: LeaseId): void {
    this.#doubted.add(leaseId);
    this.#recentHolds.delete(leaseId);
    this.#deferredGrants.delete(leaseId);
  }

  /** A grant may have been refused, so any of several may be the one that counts. */
  #noteGrant(leaseId: LeaseId, ttlMs: number, kind: string): void {
    const [earlier, terms] = [this.#grants.get(leaseId), `${ttlMs} ${kind}`];
    if (earlier === undefined) this.#grants.set(leaseId, terms);
    else if (earlier === terms) this.#mayGetTtl(leaseId, ttlMs);
    else this.#doubt(leaseId);
  }

  #startHold({ holdId, names, leaseId, caller, terms }: CommandOf<'timedEnter'>, execute: Tail['execute']): void {
    if (this.#doubted.has(holdId)) return;
    if (!this.#recentHolds.has(holdId) && this.#machine.lease(holdId) === null) {
      this.#recentHolds.set(holdId, { keys: [], clearedCount: this.#queues.clearedCount });
      this.#deferredGrants.set(holdId, () => execute({ type: 'leaseGrant', leaseId: holdId, ttlMs: terms.ttlMs }));
    }
    this.#recentHolds
      .get(holdId)
      ?.keys.push(...names.map((name) => queueKey({ space: 'locks', name, leaseId, caller })));
  }

  #tailFor(origin: CommandOrigin, execute: Tail['execute']): Tail {
    return {
      queues: this.#queues,
      doubt: (leaseId) => this.#doubt(leaseId),
      execute: (command) => {
        this.#grantDeferred();
        // Only the remembered outcomes would tell whether such a command is a repeat without effect.
        if (origin.type === 'none') execute(command);
        else this.#isUsable = false;
      },
      grant: (command) => {
        this.#noteGrant(command.leaseId, command.ttlMs, `lease ${origin.credential}`);
        if (this.#lease(command.leaseId) === null) execute(command);
      },
      startHold: (command) => {
        this.#noteGrant(command.holdId, command.terms.ttlMs, `hold ${origin.credential}`);
        this.#startHold(command, execute);
      },
      retime: (command) => {
        const { leaseId, ttlMs, unchangedSince } = command;
        const { auth } = this.#machine;
        if (this.#lease(leaseId) === null) return this.#doubt(leaseId);
        const dependsOnKeys = unchangedSince !== null || (auth.isEnabled && auth.leaseOwner(leaseId) === undefined);
        if (origin.type === 'none' && !dependsOnKeys) execute(command);
        else if (ttlMs !== null) this.#mayGetTtl(leaseId, ttlMs);
      },
    };
  }
}
