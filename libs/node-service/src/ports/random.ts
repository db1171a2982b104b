/** The node's only source of randomness, so that a simulation can seed it. */
export interface RandomSource {
  /** An integer in [0, bound), for a bound below 2^48. */
  integer(bound: number): number;
  bytes(count: number): Buffer;
  uuid(): string;
}
