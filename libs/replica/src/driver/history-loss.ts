import { hasQuorum } from '@latchkey/raft';
import { HistoryLostError } from '../identity/history-lost-error.js';
import type { NodeIdentity } from '../identity/node-identity.js';
import { SecondClusterError } from '../identity/second-cluster.js';
import { EMPTY_BATCH } from '../persistence/claim-checks.js';
import { isCorrupt, isRecoverable, isRollback, pauseBeforeReload } from '../persistence/store-reload.js';
import { hasEnded } from '../phases.js';
import type { Timer } from '../ports/clock.js';
import type { LossReason } from '../ports/identity-store.js';
import { LogStoreError } from '../ports/log-store.js';
import type { ReplicaOptions } from '../replica-api.js';
import type { DriverHandle } from './driver-handle.js';

/**
 * If the store has not responded to the check at shutdown within this time, the `StoreWitness` is written without
 * waiting further, because the process may exit before the store responds.
 */
const WITNESS_DELAY_MS = 1_000;
const NOT_RECORDED = 'failed to record the loss of history; retrying. Empty the store before restarting this node';
const NEVER_RECORDED = 'failed to record the loss of history. Empty the store before restarting this node';

type Loss = HistoryLostError | SecondClusterError;

/**
 * Decides how a node stops when its data may be invalid. Not in the paper, which assumes that stable storage never
 * loses a write (FAILURE-MODES 29, 32, 34). A node has "lost its history" if its store is corrupt, if its store was
 * rolled back (restored from a backup, for example), or if its applied state has diverged from the majority's.
 *
 * Exiting at once would be unsafe. A rolled-back store looks healthy to the next process, which would then vote without
 * the entries that this node has acknowledged. So the node:
 * 1. stops participating in Raft, but keeps running;
 * 2. marks the store as lost (`IdentityStore.markLost`), retrying while the store is unavailable;
 * 3. fails with `HistoryLostError`. It cannot continue, because it cannot undo what it has applied and told clients.
 *
 * The next process finds the marker and rejoins with an empty store; see `NodeIdentity`.
 */
export class HistoryLoss<Outcome> {
  /** `checking`: reloading the store to look for a rollback. `recording`: marking the store as lost. */
  private stage: 'none' | 'checking' | 'recording' = 'none';
  /** Set once a loss is detected, so that `recordBeforeStop` can make a last attempt to mark the store. */
  private lossReason: LossReason | null = null;
  private retry: Timer | null = null;

  constructor(
    private readonly driver: DriverHandle<Outcome>,
    private readonly options: Pick<ReplicaOptions<Outcome>, 'observer' | 'clock' | 'logStore' | 'identity'>,
  ) {}

  /**
   * Starts the steps above for a corrupt store or a diverged state. Returns false, and does nothing, if:
   * - the node has no identity store, or is neither participating nor waiting for admission; or
   * - the other voters are not a quorum. They could not repair this node, and its memory may be the only good copy.
   */
  lose(reason: LossReason, why: string): boolean {
    const { identity } = this.driver;
    if (identity?.mayLose !== true || this.isNeededForQuorum()) return false;
    this.startRecording(identity, new HistoryLostError(reason, why));
    return true;
  }

  /** Stops the node because of `cause`. If `cause` shows that data was lost, the store is marked as lost first. */
  fail(cause: unknown): void {
    if (!hasEnded(this.driver.phase) && !this.postponesStop(cause)) this.halt(cause);
  }

  private halt(cause: unknown): void {
    if (hasEnded(this.driver.phase)) return;
    const error = cause instanceof Error ? cause : new Error('a replica failed', { cause });
    void this.driver.end('failed', `this node failed: ${error.message}`);
    this.options.observer.failed?.(error);
  }

  /**
   * Starts marking the store as lost, or checking it for a rollback, if `cause` calls for that. Returns true while
   * either is in progress. The caller must then not stop the node, which stops when the marking or check ends.
   */
  private postponesStop(cause: unknown): boolean {
    const { identity } = this.driver;
    if (identity === null) return false;
    if (this.stage === 'recording') return true;
    if (cause instanceof SecondClusterError && identity.mayLose) {
      this.startRecording(identity, cause);
      return true;
    }
    if (isRollback(cause)) {
      // Unlike in `lose`, the store is marked even if the quorum needs this node: continuing from older data would
      // reissue fencing tokens.
      this.startRecording(identity, new HistoryLostError('corrupt', cause.message));
      return true;
    }
    if (isCorrupt(cause)) return this.lose('corrupt', cause.message) || this.checkStore(cause);
    return this.stage === 'checking';
  }

  /**
   * Handles a store error that a retry cannot resolve. An error other than `LogStoreError` looks like a bug in the
   * driver, but a rollback can cause one too: a valid append no longer follows the store's last entry. So the store is
   * checked for a rollback before the node stops.
   */
  storeCallFailed(cause: unknown): void {
    if (cause instanceof LogStoreError || isRollback(cause) || !this.checkStore(cause)) this.driver.fail(cause);
  }

  /**
   * Saves the term and log index that the store has confirmed to the `StoreWitness`, which is outside the store. Called
   * when the store fails: if it is then restored from a backup, the next process can detect that it holds less.
   */
  noteConfirmed(): void {
    const { identity, durable, parts } = this.driver;
    const witness = this.options.identity?.witness;
    const storeId = identity?.storeId ?? null;
    if (witness === undefined || storeId === null) return;
    const { term, keptIndex } = durable.watermark.position(parts.applier.committedIndex);
    witness.write({ storeId, term, keptIndex });
  }

  close(): void {
    this.retry?.cancel();
  }

  /**
   * At a normal shutdown, checks the store for a rollback, and marks it as lost if it was rolled back or an earlier
   * loss is still unmarked. An operator who restores a database often restarts the node next, before any write has
   * failed and revealed the rollback.
   * @param wasRunning the store had not failed, so an empty write that succeeds is enough to rule out a rollback
   */
  async recordBeforeStop(wasRunning: boolean): Promise<void> {
    const { identity, hasBegun } = this.driver;
    if (identity === null) return;
    const reason = this.lossReason ?? (hasBegun && (await this.findsRollback(wasRunning)) ? 'corrupt' : null);
    if (reason === null) return;
    const { observer } = this.options;
    observer.warning?.('local state is invalid', { code: 'HISTORY_LOST', reason });
    await identity
      .markLost(reason)
      .catch((error: unknown) => observer.warning?.(NEVER_RECORDED, { error: String(error) }));
  }

  /** Whether the store has lost a confirmed write. Tries an empty write if `wasRunning`, and otherwise a full load. */
  private async findsRollback(wasRunning: boolean): Promise<boolean> {
    const witnessTimer = this.options.clock.setTimer(WITNESS_DELAY_MS, () => this.noteConfirmed());
    try {
      if (wasRunning) await this.options.logStore.persist(EMPTY_BATCH);
      if (wasRunning) return false;
    } catch (error) {
      if (!(error instanceof LogStoreError && error.code === 'fenced')) this.noteConfirmed();
      // Do not load after a permanent error. If it is `fenced`, a load would take the store from its new owner.
      if (error instanceof LogStoreError && !isRecoverable(error)) return isRollback(error);
    } finally {
      witnessTimer.cancel();
    }
    return this.driver.durable.loadKept().then(() => false, isRollback);
  }

  /**
   * Leaves Raft and reloads the store to look for a rollback, then stops the node: as lost if there was one, otherwise
   * with `cause`. Returns false if no check is possible, in which case the caller must stop the node.
   */
  private checkStore(cause: unknown): boolean {
    const { driver } = this;
    if (this.stage !== 'none') return true;
    if (driver.identity?.mayLose !== true || !driver.hasBegun) return false;
    this.stage = 'checking';
    this.options.observer.warning?.('the store failed; checking it before stopping', { error: String(cause) });
    driver.durable.check(driver.endRun('recovering', 'the store failed'), (found) =>
      isRollback(found) ? driver.fail(found) : this.halt(cause),
    );
    return true;
  }

  private startRecording(identity: NodeIdentity, loss: Loss): void {
    const { reason, message } = loss;
    this.stage = 'recording';
    this.lossReason = reason;
    this.options.observer.warning?.('local state is invalid', { code: loss.code, reason, error: message });
    void this.driver.endRun('rejoining', message);
    this.markLostAndHalt(identity, loss, 0);
  }

  /** Marks the store as lost, retrying with backoff, and then stops the node. */
  private markLostAndHalt(identity: NodeIdentity, loss: Loss, failureCount: number): void {
    const { driver, options } = this;
    const failed = (error: unknown): void => {
      if (hasEnded(driver.phase)) return;
      const details = { code: loss.code, error: String(error) };
      if (isRecoverable(error) || isRollback(error)) {
        options.observer.warning?.(NOT_RECORDED, details);
        const delayMs = pauseBeforeReload(failureCount + 1);
        this.retry = options.clock.setTimer(delayMs, () => this.markLostAndHalt(identity, loss, failureCount + 1));
        return;
      }
      // Retrying cannot help: another process has claimed the store, or the store's identity is unreadable, in which
      // case the next process cannot start from it either.
      options.observer.warning?.(NEVER_RECORDED, details);
      this.halt(loss);
    };
    identity.markLost(loss.reason).then(() => this.halt(loss), failed);
  }

  private isNeededForQuorum(): boolean {
    const status = this.driver.coreStatus();
    if (status === null || status.membership.voters.length === 0) return false;
    return !hasQuorum(status.membership, (voter) => voter !== status.nodeId);
  }
}
