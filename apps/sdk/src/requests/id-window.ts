import { isThrottled, isUnexecuted, isWrite, type PendingRequest } from './pending-request.js';
import { MAX_ID_WINDOW } from './request-limits.js';
import type { UnansweredRequests } from './unanswered-requests.js';

/** Issues the ids of requests, and decides up to which of them the client acknowledges its responses. */
export class IdWindow {
  lastId = 0;
  #acknowledgedThrough = 0;
  /**
   * Up to this id, only writes hold back the acknowledgement. A follow-up must supersede everything before it, and a
   * session that is full of outcomes must forget some.
   */
  #settledThrough = 0;

  /** @param awaitsEarlier whether a write waits for another one */
  constructor(
    private readonly pending: UnansweredRequests,
    private readonly awaitsEarlier: (pending: PendingRequest) => boolean,
  ) {}

  add(request: PendingRequest): void {
    request.id = ++this.lastId;
    this.pending.add(request);
  }

  renumber(request: PendingRequest): void {
    this.pending.delete(request);
    this.add(request);
  }

  settleThrough(id: number): void {
    this.#settledThrough = Math.max(this.#settledThrough, id);
  }

  /** Gives a new id to a write that was acknowledged while it waited. False if it must wait for room in the window. */
  renew(request: PendingRequest): boolean {
    if (request.id > this.#acknowledgedThrough || !isWrite(request)) return true;
    if (request.earlier !== null && this.lastId - this.#acknowledgedThrough >= MAX_ID_WINDOW) return false;
    this.renumber(request);
    return true;
  }

  /**
   * Returns the id up to which every request has its response, except acquires that wait on a node. They may wait for
   * hours, and would keep the node from forgetting all later outcomes. If one of them must be sent again, it gets a new
   * id and finds its queue entry by its lease.
   */
  advance(): number {
    let through = this.#acknowledgedThrough;
    while (through < this.lastId) {
      const next = this.pending.get(through + 1);
      if (next !== undefined && !this.#mayPassOver(next)) break;
      through += 1;
    }
    this.#acknowledgedThrough = through;
    return through;
  }

  #mayPassOver(request: PendingRequest): boolean {
    // Neither it nor the writes behind it must keep a release out of the window. But the acknowledgement would let a
    // write pass that names it.
    if (isThrottled(request) || (isUnexecuted(request) && this.awaitsEarlier(request)))
      return request.later === null || isUnexecuted(request.later);
    const isAcquire = request.request.op === 'acquire';
    if (request.id <= this.#settledThrough) return isAcquire || !isWrite(request);
    // A recent waiting acquire blocks no other request, and is better sent again under its own id.
    return isAcquire && request.sent && this.lastId - request.id >= MAX_ID_WINDOW / 2;
  }
}
