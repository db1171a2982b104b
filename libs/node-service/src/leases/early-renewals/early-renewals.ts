import type { RequestOf, ResultOf } from '@latchkey/contracts';
import { commandOfEnvelope, proposedAtMsOfEnvelope, type Clock, type StorePreview } from '@latchkey/replica';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import {
  ADMIN_ONLY,
  leaseId,
  leaseNeed,
  LeasePreview,
  PREVIEW_SECTIONS,
  QUEUE_PREFIXES,
  type LeaseId,
  type Need,
} from '@latchkey/state-machine';
import type { PartLogger } from '../../ports/loggers.js';
import { wireError } from '../../wire/wire-error.js';

type Run = {
  readonly store: StorePreview;
  readonly preview: LeasePreview;
  /** The leases that could be renewed here, and have not been yet. */
  readonly silent: Set<LeaseId>;
  queueKeys: Promise<void> | null;
  /** The last confirmation of the claim that was asked for, and the one that has yet to begin. */
  lastRound: Promise<boolean>;
  nextRound: Promise<boolean> | null;
};

type IsAllowed = (needs: readonly Need[]) => boolean;

/** A log entry takes about a microsecond to decode for this many bytes. */
const BYTES_PER_WORK = 32;
/** A fast process needs none. The limit covers two attempts of an SDK to connect. */
const HEAD_START = { fastMs: 100, perBusyMs: 6, maxMs: 3_000, pollMs: 10 };

/**
 * Acknowledges renewals while a sole voter loads its store. It writes and counts nothing: whichever process leads next
 * starts after the claim was confirmed here, and then counts a full TTL. See docs/internals/decisions/0048-early-renewals.md.
 */
export class EarlyRenewals {
  /** Set while clients can reach a node that has not loaded. It resolves at `end`. */
  loading: Promise<void> | null = null;
  private run: Run | null = null;
  private endLoading = (): void => undefined;

  constructor(
    private readonly clock: Clock,
    private readonly logger: Pick<PartLogger, 'info' | 'warn'>,
  ) {}

  /** What the state will be, as far as a connection and a renewal depend on it. Null unless leases are renewed here. */
  get reader(): LeasePreview['reader'] | null {
    return this.run?.preview.reader ?? null;
  }

  /** Await it before the node starts. After a failure renewals wait for the load, which reports what is wrong with the store. */
  async begin(store: StorePreview): Promise<void> {
    const startedAtMs = this.clock.nowMs();
    try {
      const preview = await schedulerOf(this.clock).share(previewOf(await store.read(PREVIEW_SECTIONS)), 'apply');
      const silent = new Set(preview.renewable());
      if (preview.reader.leaseCount === 0) return store.close();
      const readMs = Math.round(this.clock.nowMs() - startedAtMs);
      this.run = { store, preview, silent, queueKeys: null, lastRound: Promise.resolve(true), nextRound: null };
      this.loading = new Promise((resolve) => (this.endLoading = resolve));
      this.logger.info('renewing leases while the store loads', { readMs });
    } catch (error) {
      store.close();
      this.logger.warn('cannot renew leases until the store has loaded', { error: String(error) });
    }
  }

  /**
   * Lets the clients reconnect before the load takes the CPU. An SDK gives up a handshake after a second.
   * @param busyMs how long `begin` kept the thread busy. Waits for a distant database or a full pool do not make a process slow
   */
  async headStart(busyMs: number): Promise<void> {
    const { run, clock } = this;
    if (run === null) return;
    const endMs = clock.nowMs() + Math.min(HEAD_START.maxMs, HEAD_START.perBusyMs * (busyMs - HEAD_START.fastMs));
    while (run.silent.size > 0 && clock.nowMs() < endMs)
      await new Promise<void>((resolve) => void clock.setTimer(HEAD_START.pollMs, resolve));
  }

  /** Call before the node's lessor starts to count. */
  stopRenewing(): void {
    this.run?.store.close();
    this.run = null;
  }

  /** Call when the load has ended, with or without success. */
  end(): void {
    this.stopRenewing();
    this.loading = null;
    this.endLoading();
  }

  /** Resolves to null if only the loaded node can decide. @throws WireError UNAVAILABLE */
  async renew(
    { id: text, holding }: RequestOf<'leaseKeepAlive'>,
    isAllowed: IsAllowed,
  ): Promise<ResultOf<'leaseKeepAlive'> | null> {
    const [id, arrivedAtMs] = [leaseId(text), this.clock.nowMs()];
    const run = await this.runFor(id, isAllowed);
    const ttlMs = run?.preview.ttlMsOf(id) ?? null;
    if (run === null || ttlMs === null) return null;
    const { revision } = run.preview.reader;
    const queueKeys =
      holding?.some((token) => token <= revision) === true ? (run.queueKeys ??= this.readQueueKeys(run)) : null;
    // Side by side, because each may wait in a pooler's queue. Any confirmation after the arrival proves the TTL.
    const confirmation = this.confirm(run);
    await queueKeys;
    if (holding !== undefined && !run.preview.keeps(id, holding)) return null;
    const remainingMs = await this.guarantee(run, id, arrivedAtMs + ttlMs, confirmation);
    if (remainingMs === null) return null;
    const knownRevision = (holding ?? []).reduce<number>((highest, token) => Math.max(highest, token), revision);
    return { revision: knownRevision, id, ttlMs, remainingMs, ...(holding && { lost: [] }) };
  }

  /** Like `renew`, to which an extension by the present TTL amounts. For any other, an SDK learns how long it can wait. */
  async extend(request: RequestOf<'leaseRetime'>, isAllowed: IsAllowed): Promise<ResultOf<'leaseRetime'> | null> {
    const { ttlMs: wantedMs, unchangedSince } = request;
    const [id, arrivedAtMs] = [leaseId(request.id), this.clock.nowMs()];
    const run = await this.runFor(id, isAllowed);
    const leastMs = run?.preview.leastMsOf(id) ?? null;
    if (run === null || leastMs === null) return null;
    const isComplete = run.preview.ttlMsOf(id) === (wantedMs ?? leastMs);
    const ttlMs = Math.min(leastMs, wantedMs ?? Infinity);
    if (unchangedSince === undefined) return isComplete ? this.renew({ id }, isAllowed) : null;
    const remainingMs = run.preview.isHold(id) ? await this.guarantee(run, id, arrivedAtMs + ttlMs) : null;
    if (remainingMs === null) return null;
    return { revision: unchangedSince, id, ttlMs, remainingMs, unlogged: isComplete ? 'complete' : 'pending' };
  }

  /** The run, once its preview can judge this lease. Null if the caller may not use the lease. */
  private async runFor(id: LeaseId, isAllowed: IsAllowed): Promise<Run | null> {
    const { run } = this;
    if (run === null) return null;
    // Who may use a lease without an owner depends on its keys.
    if (!isAllowed(run.preview.reader.auth.leaseOwner(id) === undefined ? ADMIN_ONLY : [leaseNeed(id)])) return null;
    if (run.preview.needsQueueKeys(id)) await (run.queueKeys ??= this.readQueueKeys(run));
    return run;
  }

  /** Confirms that no leader counts yet, and returns the time left until `untilMs`. Null if this node's own has started. */
  private async guarantee(
    run: Run,
    id: LeaseId,
    untilMs: number,
    confirmation: Promise<boolean> = this.confirm(run),
  ): Promise<number | null> {
    const hasClaim = await confirmation;
    if (this.run !== run) return null;
    if (!hasClaim) throw wireError('UNAVAILABLE', 'this process cannot confirm its claim on the database');
    run.silent.delete(id);
    return Math.max(0, Math.floor(untilMs - this.clock.nowMs()));
  }

  /** Renewals share a round only if it begins after they have arrived. */
  private confirm(run: Run): Promise<boolean> {
    run.nextRound ??= run.lastRound.then(async (wasConfirmed) => {
      run.nextRound = null;
      if (this.run !== run) return false;
      try {
        await run.store.confirmClaim();
        return true;
      } catch (error) {
        if (wasConfirmed && this.run === run) this.logger.warn('cannot confirm renewals', { error: String(error) });
        return false;
      }
    });
    return (run.lastRound = run.nextRound);
  }

  private async readQueueKeys(run: Run): Promise<void> {
    try {
      const rows = await run.store.readCurrentVersions(QUEUE_PREFIXES);
      await schedulerOf(this.clock).share(run.preview.addQueueKeys(rows));
    } catch (error) {
      if (this.run === run)
        this.logger.warn('renewals that depend on the locks wait for the load', { error: String(error) });
    }
  }
}

function* previewOf({ rows, tail }: Awaited<ReturnType<StorePreview['read']>>): Steps<LeasePreview> {
  const preview = new LeasePreview();
  yield* preview.restore(rows);
  for (const entry of tail) {
    if (entry.type !== 'command') continue;
    const { term, data } = entry;
    preview.follow({ term, proposedAtMs: proposedAtMsOfEnvelope(data), command: commandOfEnvelope(data) });
    yield Math.ceil(data.length / BYTES_PER_WORK);
  }
  return preview;
}
