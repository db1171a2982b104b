import { seededRandom } from '@latchkey/raft';

let stream = seededRandom(1, 'nest');

export function seedRandom(seed: number) {
  stream = seededRandom(seed, 'nest');
}

/** Not `Math.random`, from which Nest draws a number of values that depends on earlier runs. */
export const random = () => stream();
