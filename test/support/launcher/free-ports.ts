import { randomInt } from 'node:crypto';
import { isPortFree } from '../../../apps/cli/src/postgres/free-port.js';

/*
 * A port is free only until somebody else takes it, also while its node restarts. So the ports lie below those that the system gives
 * to connections, each Vitest worker has a block of its own, and a process goes through its block before it uses a port again.
 */
const BLOCKS = 4;
const BLOCK_SIZE = 5_000;
const BLOCK_START = 12_000 + (Number(process.env['VITEST_POOL_ID'] ?? 0) % BLOCKS) * BLOCK_SIZE;
const MAX_ATTEMPTS = 200;

export const PORT_RANGE = { first: BLOCK_START, last: BLOCK_START + BLOCK_SIZE - 1 };

let share = { start: BLOCK_START, size: BLOCK_SIZE };
let offset = randomInt(share.size);

/** Keeps this process to one of `count` parts of its block. Processes that start servers together would find the same ports free. */
export function takePortShare(index: number, count: number): void {
  const size = Math.floor(BLOCK_SIZE / count);
  share = { start: BLOCK_START + index * size, size };
  offset = randomInt(size);
}

/** Consecutive ports of 127.0.0.1 that were free a moment ago. @param preferred the first port to try */
export async function freePorts(count: number, preferred?: number): Promise<readonly [number, ...number[]]> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    if (offset + count > share.size) offset = 0;
    const first = preferred === undefined ? share.start + offset : preferred + attempt * count;
    offset += count;
    const ports = [first, ...Array.from({ length: count - 1 }, (_, index) => first + 1 + index)] as const;
    if ((await Promise.all(ports.map(isPortFree))).every(Boolean)) return ports;
  }
  throw new Error(`found no ${count} consecutive free ports`);
}
