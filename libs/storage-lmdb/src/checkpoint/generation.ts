import { randomBytes } from 'node:crypto';
import type { KeyRange } from '../file/records.js';

/** The key prefix of one complete set of state rows. A snapshot is staged as a new generation. */
export type Generation = string;

const RANDOM_BYTES = 6;

export function newGeneration(): Generation {
  return `g${randomBytes(RANDOM_BYTES).toString('base64url')}`;
}

/** The key of the generation's checkpoint record, which sorts before its rows. */
export function checkpointKey(generation: Generation): Buffer {
  return Buffer.from(generation);
}

/** `start` is also the prefix of every row key. */
export function rowRange(generation: Generation): KeyRange {
  return { start: Buffer.from(`${generation}0`), end: Buffer.from(`${generation}1`) };
}

export function otherGenerations(live: readonly Generation[]): KeyRange[] {
  const ranges: KeyRange[] = [];
  let start: Buffer = Buffer.from('g');
  for (const generation of live.toSorted()) {
    ranges.push({ start, end: checkpointKey(generation) });
    start = rowRange(generation).end;
  }
  return [...ranges, { start, end: Buffer.from('h') }];
}
