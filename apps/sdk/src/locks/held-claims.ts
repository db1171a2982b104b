import type { Claim } from './claim.js';

/**
 * What a client holds, in no order. Claims come and go by the thousand in a second: a `Set` of them would keep those that are gone in memory, as
 * `UnansweredRequests` explains.
 */
export class HeldClaims implements Iterable<Claim> {
  readonly #claims: Claim[] = [];

  get size(): number {
    return this.#claims.length;
  }

  add(claim: Claim): void {
    claim.place = this.#claims.length;
    this.#claims.push(claim);
  }

  /** The last one takes its place. */
  delete(claim: Claim): void {
    if (this.#claims[claim.place] !== claim) return;
    const last = this.#claims.pop();
    if (last === undefined || last === claim) return;
    last.place = claim.place;
    this.#claims[last.place] = last;
  }

  /** As they are now. */
  [Symbol.iterator](): Iterator<Claim> {
    return [...this.#claims][Symbol.iterator]();
  }
}
