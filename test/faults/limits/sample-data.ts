import type { Caller } from './caller.js';
import { times } from './limit-case.js';

/** What the quota counts for a key besides its name and value. */
const KEY_OVERHEAD_BYTES = 256;
const FRAME_BYTES = 2 ** 20;

export const keyOf = (prefix: string, index: number): string => prefix + String(index).padStart(7, '0');

/** Puts `count` keys, each in a revision of its own. */
export async function putKeys(caller: Caller, prefix: string, count: number, valueBytes: number): Promise<void> {
  const value = Buffer.alloc(valueBytes, '1');
  const perFrame = Math.min(1_000, Math.ceil(FRAME_BYTES / (valueBytes + KEY_OVERHEAD_BYTES)));
  await (await caller.wire()).askMany(count, (index) => ({ op: 'put', key: keyOf(prefix, index), value }), perFrame);
}

/** Sets `k0/v`, `k1/v` and so on in one change. */
export const changeSettings = (caller: Caller, namespace: string, count: number, value: unknown): Promise<unknown> =>
  caller.http(`POST /v1/config/{${namespace}}/-/changes`, {
    changes: times(count, (index) => ({ key: `k${index}/v`, value })),
  });
