import type { Steps } from '@latchkey/scheduler/steps';
import { isBehaviour } from '../behaviour-flags.js';
import { decodeEntry } from '../codec/batch-group.js';
import type { Command, CommandOrigin } from '../commands.js';
import type { LeaseId } from '../ids.js';
import { isRecord } from '../mvcc/key-history.js';
import { decodeMeta, metaRow } from '../rows/section-rows.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';
import { decodeVersionRow } from '../rows/version-rows.js';
import type { StateReader } from '../state-machine-api.js';
import { StateMachine, type EntryMeta } from '../state-machine.js';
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
];
const ROWS_PER_STEP = 512;

/**
 * Tells which leases a full load will find alive, without the key space. It restores a state without keys, executes the
 * few commands that need none, and knows nothing of a lease that another command may have changed.
 * See docs/internals/decisions/0048-early-renewals.md.
 */
export class LeasePreview {
  readonly #machine = new StateMachine();
  /** `revision` is the checkpoint's. */
  readonly reader: Pick<StateReader, 'auth' | 'historyId' | 'leaseCount' | 'revision'> = this.#machine;
  readonly #doubted = new Set<LeaseId>();
  /** The terms of the first grant of each lease in the tail. */
  readonly #grants = new Map<LeaseId, string>();
  readonly #queues = new QueueActivity();
  /** The checkpoint's queue keys, by lease and fencing token. */
  readonly #queueKeys = new Map<string, string[]>();
  #isUsable = true;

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
    const lease = this.#machine.lease(leaseId);
    if (lease === null || !this.#isUsable || this.#doubted.has(leaseId)) return null;
    // A timed hold also ends with its key.
    if (lease.isHold === true) return null;
    return lease.remainingTtlMs === null ? lease.ttlMs : null;
  }

  *renewable(): Iterable<LeaseId> {
    for (const { leaseId } of this.#machine.leases()) if (this.ttlMsOf(leaseId) !== null) yield leaseId;
  }

  /** @param rows the checkpoint's newest version of each key under `QUEUE_PREFIXES` @throws CorruptStateRows */
  *addQueueKeys(rows: readonly StateRow[]): Steps {
    for (const row of rows) {
      const { version } = decodeVersionRow(row);
      if (!isRecord(version)) continue;
      const name = `${version.leaseId} ${version.createRevision}`;
      this.#queueKeys.set(name, [...(this.#queueKeys.get(name) ?? []), version.key]);
      yield 1;
    }
  }

  /**
   * Whether nothing has taken these grants from the lease. Tokens up to `reader.revision` need `addQueueKeys`. Later ones
   * cannot be told apart, so they count as kept only if all of the lease's later entries are.
   */
  keeps(leaseId: LeaseId, tokens: readonly number[]): boolean {
    let recentCount = 0;
    for (const token of new Set(tokens)) {
      const keys = this.#queueKeys.get(`${leaseId} ${token}`);
      if (token > this.#machine.revision) recentCount += 1;
      else if (keys?.every((key) => this.#queues.keeps(leaseId, key)) !== true) return false;
    }
    return recentCount === 0 || recentCount <= this.#queues.openCount(leaseId);
  }

  #tailFor(origin: CommandOrigin, execute: (command: Command) => void): Tail {
    return {
      queues: this.#queues,
      doubt: (leaseId) => void this.#doubted.add(leaseId),
      execute: (command) => {
        // Only the remembered outcomes would tell whether such a command is a repeat without effect.
        if (origin.type === 'none') execute(command);
        else this.#isUsable = false;
      },
      grant: (command) => {
        const { leaseId, ttlMs } = command;
        const terms = `${ttlMs} ${origin.credential}`;
        // Its session or idempotency key may have refused a grant, so any of several may be the one that counts.
        if ((this.#grants.get(leaseId) ?? terms) !== terms) this.#doubted.add(leaseId);
        this.#grants.set(leaseId, terms);
        if (this.#machine.lease(leaseId) === null) execute(command);
      },
    };
  }
}
