import { errorBody, type ErrorBody, type ResultOf, type WireEvent } from '@latchkey/contracts';
import { eachInSteps, MESSAGE_WORK, type Steps } from '@latchkey/scheduler';
import type { ApplyResult, LeaseId, StateReader } from '@latchkey/state-machine';
import { SharedMessage } from '../watch/shared-message.js';
import { wireRecord } from '../wire/wire-record.js';

export type EvictionWatch = {
  readonly leaseId: LeaseId;
  readonly deliver: (message: SharedMessage) => void;
  readonly denial: () => ErrorBody | null;
};

/** Beyond this many evictions in one log entry, the client reads its remaining entries instead. */
const MAX_EVENTS = 1_000;
const NO_VALUE = new Uint8Array(0);
const RESYNC = errorBody('UNAVAILABLE', 'evictions were skipped; open the watch again');

/** Tells clients at once when a lock is taken from their lease. An ordinary acquire or release costs nothing here. */
export class EvictionWatches {
  private readonly byLease = new Map<LeaseId, Set<EvictionWatch>>();

  constructor(private readonly reader: StateReader) {}

  get isEmpty(): boolean {
    return this.byLease.size === 0;
  }

  /** Needs no read barrier: a node that is behind reports an older revision, and pushes the rest as it catches up. */
  open(watch: EvictionWatch): ResultOf<'watchEvictions'> {
    const { reader, byLease } = this;
    byLease.set(watch.leaseId, (byLease.get(watch.leaseId) ?? new Set<EvictionWatch>()).add(watch));
    const keys = reader.leaseKeys(watch.leaseId);
    if (keys === null) return { revision: reader.revision, fencingTokens: null };
    const fencingTokens: number[] = [];
    for (const key of keys) {
      const details = key.startsWith('locks/') || key.startsWith('elections/') ? reader.queueKeyDetails(key) : null;
      if (details !== null) fencingTokens.push(details.fencingToken);
    }
    return { revision: reader.revision, fencingTokens };
  }

  close(watch: EvictionWatch): void {
    const watches = this.byLease.get(watch.leaseId);
    watches?.delete(watch);
    if (watches?.size === 0) this.byLease.delete(watch.leaseId);
  }

  applied({ evictions, leaseChanges }: ApplyResult): void {
    for (const { type, leaseId } of leaseChanges) {
      if (type === 'granted') this.endDenied(leaseId);
      if (type === 'ended') this.end(leaseId, errorBody('LEASE_NOT_FOUND', 'the lease has ended'));
    }
    if (evictions === undefined) return;
    const { revision } = this.reader;
    const eventsByLease = new Map<LeaseId, WireEvent[]>();
    for (const record of evictions) {
      if (record.leaseId === null || !this.byLease.has(record.leaseId)) continue;
      const events = eventsByLease.get(record.leaseId) ?? [];
      if (events.length > MAX_EVENTS) continue;
      const previous = { ...wireRecord(record), value: NO_VALUE };
      events.push({ type: 'delete', key: previous.key, revision, previous });
      eventsByLease.set(record.leaseId, events);
    }
    for (const [leaseId, events] of eventsByLease) {
      // `accessChanged` may not have reached this lease, and one that predates authentication may have a new owner.
      this.endDenied(leaseId);
      if (events.length > MAX_EVENTS) this.end(leaseId, RESYNC);
      else this.tell(leaseId, new SharedMessage({ type: 'events', revision, events }));
    }
  }

  /** Ends the watches whose callers have lost access. */
  accessChanged(): Steps {
    return eachInSteps([...this.byLease.keys()], (leaseId) => this.endDenied(leaseId), MESSAGE_WORK);
  }

  /** A snapshot has replaced the state. */
  replaced(): Steps {
    return eachInSteps([...this.byLease.keys()], (leaseId) => this.end(leaseId, RESYNC), MESSAGE_WORK);
  }

  private endDenied(leaseId: LeaseId): void {
    for (const watch of this.byLease.get(leaseId) ?? []) {
      const error = watch.denial();
      if (error === null) continue;
      this.close(watch);
      watch.deliver(new SharedMessage({ type: 'ended', error }));
    }
  }

  private end(leaseId: LeaseId, error: ErrorBody): void {
    this.tell(leaseId, new SharedMessage({ type: 'ended', error }));
    this.byLease.delete(leaseId);
  }

  private tell(leaseId: LeaseId, message: SharedMessage): void {
    for (const watch of this.byLease.get(leaseId) ?? []) watch.deliver(message);
  }
}
