import { errorBody, type ErrorBody, type ResultOf, type WatchMessage } from '@latchkey/contracts';
import { eachInSteps, MESSAGE_WORK, type Steps } from '@latchkey/scheduler';
import type { ApplyResult, LeaseId, StateReader } from '@latchkey/state-machine';
import { throwIfDenied } from '../auth/denials.js';
import { leaseNotFound } from '../wire/failures.js';
import { SharedMessage } from '../watch/shared-message.js';

type HoldWatch = {
  readonly deliver: (message: SharedMessage) => void;
  readonly denial: () => ErrorBody | null;
};

const ENDED = errorBody('LEASE_NOT_FOUND', 'the timed hold has ended');

/** Tells the processes that share a timed hold when it is extended or ends. A connection has one watch per hold at most. */
export class HoldWatches {
  private readonly byHold = new Map<LeaseId, Map<object, HoldWatch>>();
  private readonly byConnection = new Map<object, Set<LeaseId>>();

  constructor(
    private readonly reader: Pick<StateReader, 'timedHold'>,
    private readonly readBarrier: () => Promise<unknown>,
  ) {}

  get isEmpty(): boolean {
    return this.byHold.size === 0;
  }

  /** Call before `open`: the hold may have started via a node that is ahead of this one. @throws ReplicaError */
  async catchUp(holdId: LeaseId): Promise<void> {
    if (this.reader.timedHold(holdId) === null) await this.readBarrier();
  }

  /** @throws WireError */
  open(connection: object, holdId: LeaseId, watch: HoldWatch): ResultOf<'watchHold'> {
    throwIfDenied(watch.denial());
    const hold = this.reader.timedHold(holdId);
    if (hold === null) throw leaseNotFound();
    const { byHold, byConnection } = this;
    byHold.set(holdId, (byHold.get(holdId) ?? new Map<object, HoldWatch>()).set(connection, watch));
    byConnection.set(connection, (byConnection.get(connection) ?? new Set<LeaseId>()).add(holdId));
    return { revision: hold.revision };
  }

  closeAll(connection: object): void {
    for (const holdId of this.byConnection.get(connection) ?? []) this.close(connection, holdId);
    this.byConnection.delete(connection);
  }

  applied({ leaseChanges }: ApplyResult): void {
    for (const { type, leaseId } of leaseChanges) if (type === 'ended' || type === 'retimed') this.tell(leaseId);
  }

  /** A snapshot has replaced the state. */
  replaced(): Steps {
    return eachInSteps([...this.byHold.keys()], (holdId) => this.tell(holdId), MESSAGE_WORK);
  }

  private tell(holdId: LeaseId): void {
    for (const [connection, watch] of this.byHold.get(holdId) ?? []) {
      const hold = this.reader.timedHold(holdId);
      const denial = watch.denial();
      const message: WatchMessage =
        hold === null || denial !== null
          ? { type: 'ended', error: denial ?? ENDED }
          : { type: 'progress', revision: hold.revision };
      if (message.type === 'ended') this.close(connection, holdId);
      watch.deliver(new SharedMessage(message));
    }
  }

  private close(connection: object, holdId: LeaseId): void {
    const watches = this.byHold.get(holdId);
    watches?.delete(connection);
    if (watches?.size === 0) this.byHold.delete(holdId);
    this.byConnection.get(connection)?.delete(holdId);
  }
}
