import type { ExecutionContext } from '@nestjs/common';
import type { DefaultEventsMap, Socket } from 'socket.io';
import { MAX_PENDING_REQUESTS_PER_CONNECTION as MAX_PENDING, type AcquireResult } from '@latchkey/contracts';
import { wireError, type Acquisition, type ConnectionSlot } from '@latchkey/node-service';
import type { ApiRequests, RequestFields } from '../../../api/requests/api-requests.js';
import type { WaitingAcquires } from '../../../api/requests/waiting-acquires.js';
import type { SendBacklog } from './send-backlog.js';

export type ApiSocket = Socket<DefaultEventsMap, DefaultEventsMap, DefaultEventsMap, { session: SocketSession }>;

export const sessionOf = (context: ExecutionContext): SocketSession =>
  context.switchToWs().getClient<ApiSocket>().data.session;

/** What one connection has in progress. Leases are not part of it: they outlive a reconnection. */
export class SocketSession {
  readonly watches = new Map<string, { close(): void }>();
  private readonly waiting = new Set<Acquisition>();
  private pendingCount = 0;
  private acquireCount = 0;
  private hasEnded = false;

  constructor(
    readonly socket: Socket,
    readonly requests: ApiRequests,
    readonly backlog: SendBacklog,
    readonly slot: ConnectionSlot,
    private readonly nodeWaits: WaitingAcquires,
  ) {}

  /** Acquires have a limit of their own, so that a client with many waits can still release. @throws WireError */
  beginRequest(): void {
    if (this.pendingCount - this.acquireCount >= MAX_PENDING)
      throw wireError('OVERLOADED', `more than ${MAX_PENDING} pending requests on one connection`);
    this.pendingCount += 1;
  }

  endRequest(): void {
    this.pendingCount -= 1;
  }

  /** Waits for a lock or for leadership, at most until the session ends. @throws WireError */
  async acquire(request: RequestFields<'acquire'>, idempotencyKey: string | undefined): Promise<AcquireResult> {
    this.checkOpen();
    if (this.acquireCount >= MAX_PENDING)
      throw wireError('OVERLOADED', `more than ${MAX_PENDING} waiting acquires on one connection`);
    let own: Acquisition | undefined;
    const onWaiting = (acquisition: Acquisition): void => {
      own = acquisition;
      this.waiting.add(acquisition);
      this.nodeWaits.add(acquisition);
      if (this.hasEnded) acquisition.cancel();
    };
    this.acquireCount += 1;
    try {
      return await this.requests.execute('acquire', request, { idempotencyKey, onWaiting });
    } finally {
      this.acquireCount -= 1;
      if (own !== undefined) {
        this.waiting.delete(own);
        this.nodeWaits.delete(own);
      }
    }
  }

  /** Call before starting anything that `end` would have to stop. @throws WireError */
  checkOpen(): void {
    if (this.hasEnded) throw wireError('UNAVAILABLE', 'the connection is closing; request not executed');
  }

  /** The client has disconnected. */
  end(): void {
    this.hasEnded = true;
    for (const acquisition of this.waiting) acquisition.cancel();
    for (const watch of this.watches.values()) watch.close();
  }
}
