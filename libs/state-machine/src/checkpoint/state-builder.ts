import { WORK_PER_STEP, type Steps } from '@latchkey/scheduler/steps';
import { emptyState, type ReplicatedState } from '../apply/apply-context.js';
import type { ByteSource } from '../codec/byte-source.js';
import { checkRows } from '../rows/corrupt-state-rows.js';
import type { KeyedCommand } from '../sessions/idempotency-keys.js';
import { isRecord } from '../mvcc/key-history.js';
import type { KeySpace } from '../mvcc/key-space.js';
import { KeySpaceRestore } from './key-space-restore.js';
import { MAX_IDEMPOTENCY_KEY_LENGTH } from '../limits.js';
import { decodeOutcome } from '../codec/outcome-decoder.js';
import { PartJoiner } from '../rows/row-parts.js';
import {
  decodeLeaseIdValue,
  decodeLeaseKey,
  decodeLeaseValue,
  decodeNumber,
  decodeNumberedKey,
  decodeNumberValue,
  decodeWhole,
  type StateMeta,
} from '../rows/section-rows.js';
import { StateHash } from '../state-hash.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';
import { decodeVersionRow } from '../rows/version-rows.js';
import { MAX_AUTH_TEXT_BYTES } from '../auth/auth-codec.js';

const COMMAND_HASH_LENGTH = { minLength: 16, maxLength: 16 };
/** With authentication, a stored key starts with its identity and a separator. */
const IDEMPOTENCY_KEY_LENGTH = { minLength: 1, maxLength: MAX_AUTH_TEXT_BYTES + 1 + MAX_IDEMPOTENCY_KEY_LENGTH };

/** Builds a state from the rows after the meta row, in the order of the sections. */
export class StateBuilder {
  readonly meta: StateMeta;
  readonly #keys: KeySpaceRestore;
  readonly #state = emptyState();
  readonly #parts = new PartJoiner();

  /**
   * @param present see `KeySpaceRestore`
   * @throws CorruptStateRows if the revisions in `meta` are inconsistent
   */
  constructor(meta: StateMeta, present: KeySpace) {
    this.meta = meta;
    this.#keys = new KeySpaceRestore(meta, present);
  }

  /** @throws CorruptStateRows or MalformedCommandBatch */
  add(row: StateRow): void {
    const [section] = row.key;
    switch (section) {
      case SECTIONS.versions:
        return this.#addVersion(row);
      case SECTIONS.leases:
        return this.#addLease(row);
      case SECTIONS.endedLeases:
        return this.#addEndedLease(row);
      case SECTIONS.sessions:
        return this.#addSession(row);
      case SECTIONS.sessionOutcomes:
        return this.#addSessionOutcome(row);
      case SECTIONS.idempotencyKeys:
        return this.#addIdempotencyKey(row);
      case SECTIONS.lockEntries:
        return this.#state.queues.restoredEntries.add(row);
      case SECTIONS.lockHolds:
        return this.#state.lockHistory.restore(row);
      case SECTIONS.cluster:
        return this.#state.cluster.restore(row);
      case SECTIONS.settingVersions:
      case SECTIONS.configRetentions:
        return this.#state.configHistory.restore(row);
      case SECTIONS.configSchemas:
        return this.#state.configSchemas.restore(row);
      case SECTIONS.syncHeads:
      case SECTIONS.syncClaims:
        return this.#state.syncRecords.restore(row);
      case SECTIONS.readers:
        return this.#state.readers.restore(row);
      case SECTIONS.rollouts:
      case SECTIONS.rolloutWrites:
      case SECTIONS.rolloutParticipants:
        return this.#state.rollouts.restore(row);
      case SECTIONS.instances:
        return this.#state.instances.restore(row, this.#state.leases);
      case SECTIONS.authMarks:
      case SECTIONS.credentials:
      case SECTIONS.logins:
      case SECTIONS.loginAudit:
      case SECTIONS.roles:
      case SECTIONS.administrationAudit:
      case SECTIONS.dataAudit:
      case SECTIONS.leaseOwners:
        return this.#state.auth.restore(row);
      default:
        return checkRows(false, `a row of the unknown section ${section ?? 'without a key'}`);
    }
  }

  /** Discards the changes tracked while adding rows, which are saved already. Call it regularly to bound memory. */
  discardTrackedChanges(): void {
    const { leases, sessions, idempotencyKeys } = this.#state;
    leases.takeChanges();
    sessions.takeChanges();
    idempotencyKeys.takeChanges();
  }

  /**
   * Completes the state in steps, after the last row has been added.
   * @throws CorruptStateRows if rows are missing
   */
  *finish(): Steps<ReplicatedState> {
    this.#parts.finish();
    const keySpace = yield* this.#keys.finish();
    yield* this.#attachKeys(keySpace);
    return { ...this.#state, keySpace, hash: new StateHash(this.meta.hash) };
  }

  #addVersion(row: StateRow): void {
    const positioned = decodeVersionRow(row);
    if (isRecord(positioned.version)) this.#state.configHistory.secretRevisions.add(positioned.version);
    this.#keys.add(positioned);
  }

  #addLease(row: StateRow): void {
    const { leases } = this.#state;
    const leaseId = decodeLeaseKey(row.key);
    const { ttlMs, remainingTtlMs, isHold } = decodeLeaseValue(row.value);
    leases.grant(leaseId, ttlMs, isHold);
    leases.setRemaining(leaseId, remainingTtlMs);
  }

  #addEndedLease(row: StateRow): void {
    const { leases } = this.#state;
    const number = decodeNumberedKey(row.key);
    const leaseId = decodeLeaseIdValue(row.value);
    checkRows(!leases.isTaken(leaseId), `ended lease ${leaseId} lives, or ended twice`);
    if (leases.endedCount === 0) leases.nextEndedNumber = number;
    checkRows(number === leases.nextEndedNumber, `ended lease ${number}, not ${leases.nextEndedNumber}`);
    leases.rememberEnded(leaseId);
  }

  #addSession(row: StateRow): void {
    const { leases, sessions } = this.#state;
    const leaseId = decodeLeaseKey(row.key);
    checkRows(leases.has(leaseId), `session ${leaseId} has no lease`);
    const hasAdvanced = sessions.acknowledge(leaseId, decodeNumberValue(row.value));
    checkRows(hasAdvanced, `session ${leaseId} acknowledged nothing`);
  }

  #addSessionOutcome(row: StateRow): void {
    const { leases, sessions } = this.#state;
    const whole = this.#parts.add(row);
    if (whole === null) return;
    const { leaseId, sequence } = decodeWhole(whole.prefix, decodeOutcomePrefix);
    checkRows(leases.has(leaseId), `session ${leaseId} has no lease`);
    checkRows(sessions.recall(leaseId, sequence) === null, `session ${leaseId} has acknowledged ${sequence}`);
    sessions.remember(leaseId, sequence, decodeWhole(whole.body, decodeOutcome));
  }

  #addIdempotencyKey(row: StateRow): void {
    const { idempotencyKeys } = this.#state;
    const whole = this.#parts.add(row);
    if (whole === null) return;
    const number = decodeWhole(whole.prefix, decodeNumber);
    const { idempotencyKey, ...command } = decodeWhole(whole.body, decodeKeyedCommand);
    checkRows(idempotencyKeys.recall(idempotencyKey) === null, `idempotency key ${number} is there twice`);
    if (idempotencyKeys.size === 0) idempotencyKeys.nextNumber = number;
    checkRows(number === idempotencyKeys.nextNumber, `idempotency key ${number}, not ${idempotencyKeys.nextNumber}`);
    const { size } = idempotencyKeys;
    idempotencyKeys.remember(idempotencyKey, command);
    // If this evicted an older key, that key's row would never be deleted and would break a later restore.
    checkRows(idempotencyKeys.size > size, 'more idempotency keys than a state remembers');
  }

  /** Rebuilds the queues and each lease's set of keys from the key space. */
  *#attachKeys(keySpace: KeySpace): Steps {
    const { leases, queues } = this.#state;
    for (const [index, key] of this.#keys.attached.entries()) {
      if (index % WORK_PER_STEP === WORK_PER_STEP - 1) yield;
      const record = keySpace.get(key);
      if (record === null || record.leaseId === null) continue;
      checkRows(leases.has(record.leaseId), `a key is attached to lease ${record.leaseId}, which does not live`);
      leases.attach(record.leaseId, record.key);
      queues.enterRestored(record, record.leaseId);
    }
    yield* queues.settleRestored();
  }
}

const decodeOutcomePrefix = (source: ByteSource) => {
  source.byte();
  return { leaseId: source.leaseId(), sequence: source.uint64() };
};

function decodeKeyedCommand(source: ByteSource): KeyedCommand {
  return {
    commandHash: source.text(COMMAND_HASH_LENGTH),
    idempotencyKey: source.text(IDEMPOTENCY_KEY_LENGTH),
    outcome: decodeOutcome(source),
  };
}
