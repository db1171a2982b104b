import { isOrderedWrite, type ErrorBody, type SentRequest } from '@latchkey/contracts';
import type { PendingRequest } from './pending-request.js';

/**
 * Keeps a client's writes in order without waiting for their responses. Each names the unanswered write before it, and
 * the cluster refuses it until that one has an outcome (decision 54).
 */
export class WriteOrder {
  #last: PendingRequest | null = null;
  /** Whether the connected node refuses `follows`, as one of 1.0 does during an upgrade. */
  #isUnknownToNode = false;
  #answered: PromiseWithResolvers<void> | undefined;

  add(pending: PendingRequest): void {
    if (!isOrderedWrite(pending.request.op)) return;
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
    if (this.#last === null) this.#answered?.resolve();
  }

  /** Resolves once no write is unanswered. For one use, when the client closes. */
  async answered(): Promise<void> {
    if (this.#last !== null) await (this.#answered = Promise.withResolvers()).promise;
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
  mustWait({ earlier, session }: PendingRequest, currentSession: string | null): boolean {
    return earlier !== null && (!earlier.sent || earlier.session !== (session ?? currentSession));
  }

  readonly toSend = ({ request, earlier }: PendingRequest): SentRequest =>
    earlier === null || this.#isUnknownToNode ? request : { ...request, follows: earlier.id };
}
