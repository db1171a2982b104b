import type { InstanceInfo } from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { jsonOf } from '../jobs/records.js';
import { stringifyExactly } from '../kv/exact-json.js';
import type { KvEntry } from '../kv/kv-entry.js';

export const MAX_RESULT_BYTES = 64 * 1024;

/** The value of the key `once/<name>`. Its time is the key's, which comes from the cluster's clock. */
export type OnceRecord = {
  readonly runOnce: true;
  readonly instance: InstanceInfo | null;
  readonly forMs: number | null;
  /** How long the function ran, if that was long. */
  readonly tookMs?: number;
  readonly result?: unknown;
  /** Why there is no result, although the function returned one. */
  readonly resultError?: string;
};

/**
 * Converts a result for storage, or says why that failed. The work is done either way, so a result that cannot be
 * stored must not make it run again.
 */
export function storableResult(result: unknown): Pick<OnceRecord, 'result' | 'resultError'> {
  if (result === undefined) return {};
  try {
    const text = stringifyExactly(result, 'result');
    if (Buffer.byteLength(text) <= MAX_RESULT_BYTES) return { result: JSON.parse(text) };
    return { resultError: `result is larger than ${MAX_RESULT_BYTES} bytes as JSON` };
  } catch (error) {
    return { resultError: String(Object(error).message).slice(0, 200) };
  }
}

export function readOnceRecord(entry: KvEntry): OnceRecord {
  const record = jsonOf<OnceRecord>(entry);
  if (record?.runOnce === true) return record;
  throw new InvalidArgumentError(`the key ${entry.key} was not written by runOnce; delete it, or use another name`, {
    details: { field: 'name' },
  });
}
