import { transferWaitMs, type NodeId, type TransferFailure } from '@latchkey/raft';
import type { DriverCalls } from '../driver-calls.js';
import type { LeaderView } from '../leader-view.js';
import type { Clock } from '../ports/clock.js';
import { ReplicaError } from '../replica-error.js';

export type TransferRequestsOptions = {
  readonly nodeId: NodeId;
  readonly calls: DriverCalls;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** How long to wait, after this node steps down, until a new leader is known. */
  readonly successorWaitMs: number;
};

type Waiting = {
  /** When this node stepped down; Infinity until then. */
  lostAtMs: number;
  readonly successorWaitMs: number;
  readonly resolve: (leader: NodeId) => void;
  readonly reject: (error: ReplicaError) => void;
};

const REASONS: Readonly<Record<Exclude<TransferFailure, 'notLeader'>, string>> = {
  notVoter: 'the target is not a voter',
  noTarget: 'there is no other voter that could lead',
  alreadyTransferring: 'a leadership transfer is already in progress',
  changePending: 'a membership change is in progress',
  timedOut: 'the node did not take over in time',
};

/**
 * Tracks the `transferLeadership` call, of which the core allows one at a time. The core ends each transfer with
 * `transferFailed` or by stepping down, so only the wait for the successor needs a timeout here.
 */
export class TransferRequests {
  private waiting: Waiting | null = null;

  constructor(private readonly options: TransferRequestsOptions) {}

  /** @throws ReplicaError (as a rejection) NOT_LEADER, TRANSFER_FAILED */
  request(to: NodeId | null, view: LeaderView | null): Promise<NodeId> {
    if (view?.role !== 'leader') return Promise.reject(notLeader());
    if (this.waiting !== null) return Promise.reject(transferFailed(REASONS.alreadyTransferring));
    return new Promise((resolve, reject) => {
      const writeDelayMs = this.options.calls.runningStatus()?.writeDelayMs ?? 0;
      const successorWaitMs = transferWaitMs(this.options.successorWaitMs, writeDelayMs);
      this.waiting = { lostAtMs: Infinity, successorWaitMs, resolve, reject };
      this.options.calls.give({ type: 'transferLeadership', to });
    });
  }

  /** The effect `transferFailed`. */
  failed(reason: TransferFailure): void {
    this.take()?.reject(reason === 'notLeader' ? notLeader() : transferFailed(REASONS[reason], reason));
  }

  leaderChanged(view: LeaderView): void {
    const { waiting } = this;
    if (waiting === null) return;
    // This node won a later term, so the transfer of the earlier term is over.
    if (view.role === 'leader') this.take()?.reject(transferFailed('this node was elected again'));
    else if (view.leaderId !== null && view.leaderId !== this.options.nodeId) this.take()?.resolve(view.leaderId);
    else waiting.lostAtMs = Math.min(waiting.lostAtMs, this.options.clock.nowMs());
  }

  nextDeadlineMs(): number {
    return this.waiting === null ? Infinity : this.waiting.lostAtMs + this.waiting.successorWaitMs;
  }

  expire(nowMs: number): void {
    if (nowMs >= this.nextDeadlineMs())
      this.take()?.reject(transferFailed('this node stepped down and no leader is known'));
  }

  /** Fails the pending call, because the node is stopping or reloading its store. */
  failAll(reason: string): void {
    this.take()?.reject(transferFailed(reason));
  }

  private take(): Waiting | null {
    const { waiting } = this;
    this.waiting = null;
    return waiting;
  }
}

export function notLeader(): ReplicaError {
  return new ReplicaError('NOT_LEADER', 'safe', 'this node is not the leader; request not executed');
}

function transferFailed(text: string, reason?: TransferFailure): ReplicaError {
  return new ReplicaError('TRANSFER_FAILED', 'safe', `leadership transfer failed: ${text}`, reason);
}
