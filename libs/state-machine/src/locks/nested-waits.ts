import type { QueueMember, Ticket } from './queue.js';

const tokenOf = ({ members }: Ticket): number => members[0]?.record.createRevision ?? 0;

/** The waiting tickets, by the fencing tokens that their call chains hold. */
export class NestedWaits {
  readonly #byToken = new Map<number, Set<Ticket>>();

  add(ticket: Ticket): void {
    for (const token of ticket.chain)
      this.#byToken.set(token, (this.#byToken.get(token) ?? new Set<Ticket>()).add(ticket));
  }

  delete(ticket: Ticket): void {
    for (const token of ticket.chain) {
      const tickets = this.#byToken.get(token);
      tickets?.delete(ticket);
      if (tickets?.size === 0) this.#byToken.delete(token);
    }
  }

  /** What the holder waits for. Sorted, because a restored node adds tickets in another order. */
  of({ record }: QueueMember): Ticket[] {
    const tickets = this.#byToken.get(record.createRevision);
    if (tickets === undefined) return [];
    return [...tickets]
      .filter(({ attachedTo }) => attachedTo === record.leaseId)
      .sort((left, right) => tokenOf(left) - tokenOf(right));
  }
}
