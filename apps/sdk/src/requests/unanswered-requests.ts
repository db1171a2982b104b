import type { PendingRequest } from './pending-request.js';

/** The ring's initial length. Every length of the ring is a power of two. */
const FIRST_RING_LENGTH = 64;

/**
 * Requests by their ids, which grow by one. Each has its slot in a ring; one that is still unanswered when its slot is
 * needed again is put aside.
 *
 * A single `Map` would be slow: V8 gives a `Map` that fills up a new table, to which the old one keeps pointing. Once
 * one table is in the old generation, everything that passes through the next ones stays until the whole heap is
 * collected. With 512 requests in flight that took half of a client's CPU.
 */
export class UnansweredRequests {
  #ring: (PendingRequest | undefined)[] = emptyRing(FIRST_RING_LENGTH);
  #ringSize = 0;
  /** The few requests that wait much longer than others, such as those for locks that are held. */
  readonly #stragglers = new Map<number, PendingRequest>();

  get size(): number {
    return this.#ringSize + this.#stragglers.size;
  }

  get(id: number): PendingRequest | undefined {
    const request = this.#ring[this.#slotOf(id)];
    if (request?.id === id) return request;
    return this.#stragglers.size === 0 ? undefined : this.#stragglers.get(id);
  }

  has(id: number): boolean {
    return this.get(id) !== undefined;
  }

  /** Adds a request, whose id must be higher than any before. */
  add(request: PendingRequest): void {
    if (this.#ringSize * 2 >= this.#ring.length) this.#grow();
    const slot = this.#slotOf(request.id);
    const older = this.#ring[slot];
    if (older === undefined) this.#ringSize += 1;
    else this.#stragglers.set(older.id, older);
    this.#ring[slot] = request;
  }

  /** Removes a request, which must still have the id that it was added with. */
  delete(request: PendingRequest): void {
    const slot = this.#slotOf(request.id);
    if (this.#ring[slot] === request) {
      this.#ring[slot] = undefined;
      this.#ringSize -= 1;
    } else if (this.#stragglers.size > 0) this.#stragglers.delete(request.id);
  }

  clear(): void {
    this.#ring = emptyRing(FIRST_RING_LENGTH);
    this.#ringSize = 0;
    this.#stragglers.clear();
  }

  /** Returns a copy of the requests, in order of ids. */
  all(): PendingRequest[] {
    const all = [...this.#stragglers.values()];
    for (const request of this.#ring) if (request !== undefined) all.push(request);
    return all.sort((one, other) => one.id - other.id);
  }

  #slotOf(id: number): number {
    return id & (this.#ring.length - 1);
  }

  /** Doubles the ring. Requests that had separate slots still have separate slots afterwards. */
  #grow(): void {
    const requests = this.#ring;
    this.#ring = emptyRing(requests.length * 2);
    for (const request of requests) if (request !== undefined) this.#ring[this.#slotOf(request.id)] = request;
  }
}

const emptyRing = (length: number): undefined[] => Array.from({ length }, () => undefined);
