import { withoutHistoryId } from '../cluster/cluster-settings.js';
import { nameOfKey } from '../config/config-rows.js';
import { checkRows } from '../rows/corrupt-state-rows.js';
import type { LeaseId } from '../ids.js';
import { endedInstanceRow } from '../instances/instances.js';
import { MAX_ENDED_LEASES } from '../limits.js';
import {
  decodeLeaseIdValue,
  decodeLeaseKey,
  decodeLeaseValue,
  decodeNumberedKey,
  leaseIdValue,
  metaRow,
  numberedKey,
  type StateMeta,
} from '../rows/section-rows.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';
import { attachmentOf } from '../rows/version-rows.js';

/** Finds, in all rows of a state, the keys that are attached to a lease. */
export class AttachedKeys {
  /** For each key that has any version attached to a lease: the lease of its newest version. */
  readonly #keys = new Map<string, LeaseId | null>();

  /** Scans the next rows. They must be in key order, so that each key's newest version comes last. */
  note(rows: readonly StateRow[]): void {
    for (const row of rows) {
      if (row.key[0] !== SECTIONS.versions) continue;
      const { key, leaseId } = attachmentOf(row);
      if (leaseId !== null || this.#keys.has(key)) this.#keys.set(key, leaseId);
    }
  }

  leaseOf(key: string): LeaseId | null {
    return this.#keys.get(key) ?? null;
  }
}

/** What a copy of a database can keep beyond what a restored backup does. */
type Kept = {
  /** For a state that continues its cluster. */
  readonly keepsHistoryId?: boolean;
  /** A timed hold's lease stands for one grant, which the rows have. Its holder may never ask again before its time is up. */
  readonly keepsTimedHolds?: boolean;
};

/**
 * Converts the rows of a backup into the initial state of a new cluster. Every lease is ended, and its session and keys
 * are dropped. Otherwise a client of the old cluster could renew its lease and believe that it still holds a lock that
 * it acquired after the backup. Readers, roll-outs and the history id are dropped too; the rest is kept.
 */
export class NewClusterRows {
  readonly #meta: StateMeta;
  readonly #attached: AttachedKeys;
  readonly #ended: LeaseId[] = [];
  readonly #leases: LeaseId[] = [];
  readonly #keepsHistoryId: boolean;
  readonly #keepsTimedHolds: boolean;
  readonly #keptLeases = new Set<string>();
  /** The ended leases that the new state remembers. */
  readonly #remembered = new Set<LeaseId>();
  #firstEndedNumber: number | null = null;
  #isPastLeases = false;

  /**
   * @param meta the backup's metadata after `raiseRevisions`
   * @param attached must have scanned all rows of the backup
   */
  constructor(meta: StateMeta, attached: AttachedKeys, { keepsHistoryId = false, keepsTimedHolds = false }: Kept = {}) {
    this.#keepsTimedHolds = keepsTimedHolds;
    this.#keepsHistoryId = keepsHistoryId;
    this.#meta = meta;
    this.#attached = attached;
  }

  /** Converts the next rows. Input and output are in key order. @throws CorruptStateRows, MalformedCommandBatch */
  take(rows: readonly StateRow[]): readonly StateRow[] {
    const output: StateRow[] = [];
    for (const row of rows) this.#add(row, output);
    return output;
  }

  /** Returns the rows that are still to be written after the last `take`. */
  finish(): readonly StateRow[] {
    const output: StateRow[] = [];
    this.#endLeases(output);
    return output;
  }

  #add(row: StateRow, output: StateRow[]): void {
    const [section = 0] = row.key;
    if (section > SECTIONS.endedLeases) this.#endLeases(output);
    switch (section) {
      case SECTIONS.meta:
        output.push(metaRow(this.#meta));
        return;
      case SECTIONS.leases:
        return this.#addLease(row, output);
      case SECTIONS.endedLeases:
        this.#firstEndedNumber ??= decodeNumberedKey(row.key);
        this.#ended.push(decodeLeaseIdValue(row.value));
        return;
      case SECTIONS.versions:
        if (this.#keepsKey(attachmentOf(row).key)) output.push(row);
        return;
      case SECTIONS.lockEntries:
        if (this.#keptLeases.has(this.#attached.leaseOf(nameOfKey(row.key)) ?? '')) output.push(row);
        return;
      case SECTIONS.leaseOwners:
        if (this.#keptLeases.has(nameOfKey(row.key))) output.push(row);
        return;
      case SECTIONS.authMarks:
      case SECTIONS.credentials:
      case SECTIONS.logins:
      case SECTIONS.loginAudit:
      case SECTIONS.roles:
      case SECTIONS.administrationAudit:
      case SECTIONS.dataAudit:
      case SECTIONS.syncHeads:
      case SECTIONS.syncClaims:
      case SECTIONS.lockHolds:
      case SECTIONS.idempotencyKeys:
        output.push(row);
        return;
      case SECTIONS.cluster:
      case SECTIONS.settingVersions:
      case SECTIONS.configRetentions:
      case SECTIONS.configSchemas:
        output.push(this.#keepsHistoryId ? row : withoutHistoryId(row));
        return;
      case SECTIONS.instances:
        // The lock history names its holders through these rows.
        if (this.#remembered.has(decodeLeaseKey(row.key))) output.push(endedInstanceRow(row));
        return;
      case SECTIONS.readers:
      case SECTIONS.rollouts:
      case SECTIONS.rolloutWrites:
      case SECTIONS.rolloutParticipants:
      case SECTIONS.sessions:
      case SECTIONS.sessionOutcomes:
        return;
      default:
        checkRows(false, `a row of the unknown section ${section}`);
    }
  }

  #addLease(row: StateRow, output: StateRow[]): void {
    const leaseId = decodeLeaseKey(row.key);
    if (this.#keepsTimedHolds && decodeLeaseValue(row.value).isHold === true) {
      this.#keptLeases.add(leaseId);
      output.push(row);
    } else this.#leases.push(leaseId);
  }

  #keepsKey(key: string): boolean {
    const leaseId = this.#attached.leaseOf(key);
    return leaseId === null || this.#keptLeases.has(leaseId);
  }

  /** Emits the ended-lease rows, once. The backup's live leases come last, and the last `MAX_ENDED_LEASES` are kept. */
  #endLeases(output: StateRow[]): void {
    if (this.#isPastLeases) return;
    this.#isPastLeases = true;
    const ended = [...this.#ended, ...this.#leases];
    const first = this.#firstEndedNumber ?? 0;
    for (let at = Math.max(0, ended.length - MAX_ENDED_LEASES); at < ended.length; at += 1) {
      const leaseId = ended[at];
      if (leaseId === undefined) continue;
      this.#remembered.add(leaseId);
      output.push({ key: numberedKey(SECTIONS.endedLeases, first + at), value: leaseIdValue(leaseId) });
    }
  }
}
