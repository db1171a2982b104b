import type { NodeId } from '@latchkey/raft';
import type { LeaderView } from '../leader-view.js';
import { MAX_LEADER_REQUESTS, MAX_SERVED_LEADER_REQUESTS } from '../limits.js';
import { noLeader, outcomeUnknown, overloaded } from '../proposals/pending-proposals.js';
import { ReplicaError } from '../replica-error.js';
import type { PeerSender } from '../peer-sender.js';

type PendingRequest = {
  readonly body: Uint8Array;
  readonly leaderDeadlineMs: number;
  readonly deadlineMs: number;
  /** The leader that the request was sent to; null until it is sent. */
  sentTo: NodeId | null;
  readonly resolve: (body: Uint8Array) => void;
  readonly reject: (error: ReplicaError) => void;
};

export type LeaderRequestsOptions = {
  readonly transport: PeerSender;
  readonly incarnation: number;
  /** The application's handler. It must reject only if it has done nothing. */
  readonly serve: (from: NodeId, body: Uint8Array) => Promise<Uint8Array>;
  readonly nodeId: NodeId;
  readonly leaderWaitMs: number;
  readonly timeoutMs: number;
  readonly onServeFailed: (from: NodeId, error: unknown) => void;
};

/**
 * Each incarnation starts its ids in one of this many ranges, so that a response to an earlier process matches no
 * request of this one. Ids stay below 2^53.
 */
const REQUEST_ID_ORIGINS = 2 ** 21;
const TWO_POW_32 = 2 ** 32;

/** Both sides of `Replica.askLeader`: sends the application's requests to the leader, and serves them on the leader. */
export class LeaderRequests {
  private readonly pending = new Map<number, PendingRequest>();
  private lastRequestId: number;
  private servedCount = 0;
  private unsentCount = 0;
  private deadlineBoundMs = Infinity;

  constructor(private readonly options: LeaderRequestsOptions) {
    this.lastRequestId = (options.incarnation % REQUEST_ID_ORIGINS) * TWO_POW_32;
  }

  get hasUnsent(): boolean {
    return this.unsentCount > 0;
  }

  nextDeadlineMs(): number {
    return this.deadlineBoundMs;
  }

  /** @throws ReplicaError (as a rejection) NO_LEADER, OVERLOADED, OUTCOME_UNKNOWN */
  ask(body: Uint8Array, nowMs: number): Promise<Uint8Array> {
    if (this.pending.size >= MAX_LEADER_REQUESTS)
      return Promise.reject(overloaded(`${MAX_LEADER_REQUESTS} pending requests to the leader`));
    this.lastRequestId += 1;
    const requestId = this.lastRequestId;
    const leaderDeadlineMs = nowMs + this.options.leaderWaitMs;
    const deadlineMs = nowMs + this.options.timeoutMs;
    this.deadlineBoundMs = Math.min(this.deadlineBoundMs, leaderDeadlineMs, deadlineMs);
    return new Promise((resolve, reject) => {
      this.pending.set(requestId, {
        body,
        leaderDeadlineMs,
        deadlineMs,
        sentTo: null,
        resolve,
        reject,
      });
      this.unsentCount += 1;
    });
  }

  /** Sends the unsent requests to the leader, which may be this node. */
  sendTo(leaderId: NodeId): void {
    for (const [requestId, request] of this.pending) {
      if (request.sentTo !== null) continue;
      request.sentTo = leaderId;
      if (leaderId === this.options.nodeId) this.askSelf(requestId, request.body);
      else
        this.options.transport.send(leaderId, {
          type: 'leaderRequest',
          requestId,
          body: request.body,
        });
    }
    this.unsentCount = 0;
  }

  serve(from: NodeId, requestId: number, body: Uint8Array, view: LeaderView): void {
    const { transport } = this.options;
    if (view.role !== 'leader' || this.servedCount >= MAX_SERVED_LEADER_REQUESTS) {
      transport.send(from, { type: 'leaderRequestRefused', requestId });
      return;
    }
    this.servedCount += 1;
    this.callApplication(from, body).then(
      (answer) => {
        this.servedCount -= 1;
        transport.send(from, {
          type: 'leaderResponse',
          requestId,
          body: answer,
        });
      },
      (error: unknown) => {
        this.servedCount -= 1;
        this.serveFailed(from, error);
        transport.send(from, { type: 'leaderRequestRefused', requestId });
      },
    );
  }

  answered(from: NodeId, requestId: number, body: Uint8Array): void {
    this.take(from, requestId)?.resolve(body);
  }

  refused(from: NodeId, requestId: number): void {
    this.take(from, requestId)?.reject(noLeader());
  }

  leaderChanged(view: LeaderView): void {
    this.failLost((request) => request.sentTo !== view.leaderId, 'the leader changed');
  }

  peerDown(peer: NodeId): void {
    this.failLost((request) => request.sentTo === peer, `the connection to the leader ${peer} closed`);
  }

  expire(nowMs: number): void {
    if (nowMs < this.deadlineBoundMs) return;
    this.deadlineBoundMs = Infinity;
    for (const [requestId, request] of this.pending) {
      const isUnsent = request.sentTo === null;
      const deadlineMs = isUnsent ? Math.min(request.leaderDeadlineMs, request.deadlineMs) : request.deadlineMs;
      if (deadlineMs > nowMs) this.deadlineBoundMs = Math.min(this.deadlineBoundMs, deadlineMs);
      else this.fail(requestId, request, isUnsent ? noLeader() : outcomeUnknown('the leader did not answer in time'));
    }
  }

  /** Fails every request: as OUTCOME_UNKNOWN if it was sent to a leader, otherwise with `unsent`. */
  failAll(unsent: ReplicaError, reason: string): void {
    for (const [requestId, request] of this.pending) {
      this.fail(requestId, request, request.sentTo === null ? unsent : outcomeUnknown(reason));
    }
  }

  private askSelf(requestId: number, body: Uint8Array): void {
    const { nodeId } = this.options;
    this.callApplication(nodeId, body).then(
      (answer) => this.answered(nodeId, requestId, answer),
      (error: unknown) => {
        this.serveFailed(nodeId, error);
        this.refused(nodeId, requestId);
      },
    );
  }

  private serveFailed(from: NodeId, error: unknown): void {
    // Every change of leader refuses the requests in flight, and their senders repeat them.
    if (!(error instanceof ReplicaError && error.code === 'NO_LEADER')) this.options.onServeFailed(from, error);
  }

  /** A handler that throws at once is treated like one whose promise rejects. */
  private async callApplication(from: NodeId, body: Uint8Array): Promise<Uint8Array> {
    return this.options.serve(from, body);
  }

  private take(from: NodeId, requestId: number): PendingRequest | undefined {
    const request = this.pending.get(requestId);
    if (request?.sentTo !== from) return undefined;
    this.pending.delete(requestId);
    return request;
  }

  private failLost(isLost: (request: PendingRequest) => boolean, reason: string): void {
    for (const [requestId, request] of this.pending) {
      if (request.sentTo !== null && isLost(request)) this.fail(requestId, request, outcomeUnknown(reason));
    }
  }

  private fail(requestId: number, request: PendingRequest, error: ReplicaError): void {
    this.pending.delete(requestId);
    if (request.sentTo === null) this.unsentCount -= 1;
    request.reject(error);
  }
}
