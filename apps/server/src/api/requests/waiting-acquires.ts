import type { ServerResponse } from 'node:http';
import { Injectable } from '@nestjs/common';
import type { AcquireResult } from '@latchkey/contracts';
import { wireError, type Acquisition } from '@latchkey/node-service';
import type { ApiRequests, RequestFields } from './api-requests.js';

/** HTTP and Socket.IO API requests that wait for a lock or for leadership. A disconnect cancels the wait. */
@Injectable()
export class WaitingAcquires {
  private readonly waiting = new Set<Acquisition>();
  private isStopping = false;

  /** Waits at most until the response closes. @throws WireError */
  acquire(
    requests: ApiRequests,
    request: RequestFields<'acquire'>,
    idempotencyKey: string | undefined,
    response: ServerResponse,
  ): Promise<AcquireResult> {
    // The client may have disconnected while its body was decompressed, and then nothing would end its wait.
    if (response.destroyed) throw wireError('CANCELLED', 'the client disconnected; request not executed');
    const onWaiting = (acquisition: Acquisition): void => this.waitFor(acquisition, response);
    return requests.execute('acquire', request, { idempotencyKey, onWaiting });
  }

  /** Call while the node still reaches the log: a client that is merely cut off keeps its queue entry, and may be granted the lock. */
  endWaits(): void {
    this.isStopping = true;
    for (const acquisition of this.waiting) acquisition.cancel('UNAVAILABLE');
  }

  /** Registers a wait for `endWaits` to cancel, until `delete` is called. */
  add(acquisition: Acquisition): void {
    this.waiting.add(acquisition);
    if (this.isStopping) acquisition.cancel('UNAVAILABLE');
  }

  delete(acquisition: Acquisition): void {
    this.waiting.delete(acquisition);
  }

  private waitFor(acquisition: Acquisition, response: ServerResponse): void {
    this.add(acquisition);
    response.once('close', () => {
      this.waiting.delete(acquisition);
      acquisition.cancel();
    });
  }
}
