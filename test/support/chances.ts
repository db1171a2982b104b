import { seededRandom } from '@latchkey/raft';

/** Returns a deterministic generator of integers from 0 to `below` - 1. */
export function chances(seed: number): (below: number) => number {
  const random = seededRandom(seed, 'chances');
  return (below) => Math.floor(random() * below);
}
