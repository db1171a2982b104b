import { isOrderedWrite, type ErrorBody, type SentRequest } from '@latchkey/contracts';
import { isUnexecuted, type PendingRequest } from './pending-request.js';
import { namesSettings, PlannedWrites } from './planned-writes.js';

/**
 * Keeps a client's writes in order without waiting for their responses. Each names the unanswered write before it, and
 * the cluster refuses it until that one has an outcome (decision 54).
 */
export class WriteOrder {
  #last: PendingRequest | null = null;
  readonly #planned = new PlannedWrites();
  /** Whether the connected node refuses `follows`, as one of 1.0 does during an upgrade. */
  #isUnknownToNode = false;
  #answered: PromiseWithResolvers<void> | undefined;

  add(pending: PendingRequest): void {
    if (!isOrderedWrite(pending.request.op)) return this.#planned.add(pending);
    pending.earlier = this.#last;
    if (this.#last !== null) this.#last.later = pending;
    this.#last = pending;
  }

  remove(pending: PendingRequest): void {
    const { earlier, later } = pending;
    if (earlier !== null) earlier.later = later;
    if (later !== null) later.earlier = earlier;
    if (this.#last === pending) this.#last = earlier;
    pending.earlier = pending.later = null;
    this.#planned.remove(pending);
    if (this.#isIdle) this.#answered?.resolve();
  }

  get #isIdle(): boolean {
    return this.#last === null && this.#planned.isEmpty;
  }

  /** The number of unanswered writes. It takes a search. */
  count(): number {
    let count = this.#planned.size;
    for (let each = this.#last; each !== null; each = each.earlier) count += 1;
    return count;
  }

  /** Whether a write of settings is unanswered. */
  hasSettings(): boolean {
    for (let each = this.#last; each !== null; each = each.earlier) if (namesSettings(each.request)) return true;
    return !this.#planned.isEmpty;
  }

  /** Resolves once no write is unanswered. For one use, when the client closes. */
  async answered(): Promise<void> {
    if (!this.#isIdle) await (this.#answered = Promise.withResolvers()).promise;
  }

  connected(): void {
    this.#isUnknownToNode = false;
  }

  /** Whether the write was refused only for its field `follows`, and must be sent again without it. */
  isRefusedForOrder({ code, details }: ErrorBody): boolean {
    const isRefused = code === 'INVALID_ARGUMENT' && details['field'] === 'follows';
    this.#isUnknownToNode ||= isRefused;
    return isRefused;
  }

  /** Whether the cluster would refuse the write now, or could not check its order. */
  mustWait(pending: PendingRequest, currentSession: string | null): boolean {
    const { earlier, session } = pending;
    if (earlier !== null && (!earlier.sent || earlier.session !== (session ?? currentSession))) return true;
    return this.awaitsTurn(pending);
  }

  /** Whether an earlier write that it must follow is unanswered. */
  readonly awaitsEarlier = (pending: PendingRequest): boolean => pending.earlier !== null || this.awaitsTurn(pending);

  /** Whether it is a write of settings that cannot be sent before the response to an earlier one. */
  awaitsTurn(pending: PendingRequest): boolean {
    return this.#planned.holdsBack(pending, this.#last);
  }

  /** Whether other writes may be waiting for the response to this one. */
  takesTurns(pending: PendingRequest): boolean {
    return this.#planned.takesTurns(pending);
  }

  /**
   * Moves the deadlines of the writes of settings that wait for their turn, so that each has the time of an awaited
   * call. One that delays a write of other keys keeps its deadline: that may be the record of a job.
   */
  restartTimeouts(deadlineMs: number): void {
    const restart = (pending: PendingRequest): void => {
      if (isUnexecuted(pending)) pending.deadlineMs = Math.max(pending.deadlineMs, deadlineMs);
    };
    for (const pending of this.#planned.all()) restart(pending);
    for (let each = this.#last; each !== null && namesSettings(each.request); each = each.earlier) restart(each);
  }

  readonly toSend = ({ request, earlier }: PendingRequest): SentRequest =>
    earlier === null || this.#isUnknownToNode ? request : { ...request, follows: earlier.id };
}
