import { setImmediate } from 'node:timers/promises';
import { LogStoreError } from '@latchkey/replica';
import type { KeyValueChange, KeyValueCondition, KeyValueStore } from './key-value-store.js';
import { MAX_BATCH_BYTES, MAX_BATCH_ROWS } from './limits.js';
import type { KeyRange, StoredRecord } from './records.js';
import { SerialQueue } from './serial-queue.js';

/** Calls the plug-in's store: opens it, reopens it after a failure, checks its results and translates its errors. */
export class Connection {
  private state: 'new' | 'open' | 'failed' | 'closed' = 'new';
  private readonly transitions = new SerialQueue();
  private readonly inFlight = new Set<Promise<unknown>>();

  constructor(private readonly store: KeyValueStore) {}

  async get(keys: readonly Buffer[]): Promise<(Buffer | null)[]> {
    if (keys.length === 0) return [];
    return this.call('get', async () => {
      const values = await this.store.get(keys);
      if (!Array.isArray(values) || values.length !== keys.length)
        throw misbehaviour('get() must return one value per key');
      return values.map((value: unknown) => (value === null || value === undefined ? null : copyOf(value, 'get')));
    });
  }

  /** The first records of the range, up to the one that reaches `maxBytes`. Empty only if the range is. */
  async scan({ start, end }: KeyRange, maxBytes = MAX_BATCH_BYTES): Promise<StoredRecord[]> {
    if (start.compare(end) >= 0) return [];
    return this.call('scan', async () => {
      const records: StoredRecord[] = [];
      let byteCount = 0;
      for await (const pair of await this.store.scan({ start, end, limit: MAX_BATCH_ROWS })) {
        const [key, value] = [copyOf(pair.key, 'scan'), copyOf(pair.value, 'scan')];
        const previous = records.at(-1);
        const isInOrder = previous === undefined ? key.compare(start) >= 0 : key.compare(previous.key) > 0;
        if (!isInOrder || key.compare(end) >= 0)
          throw misbehaviour('scan() must return keys from `start` to before `end`, in ascending bytewise order');
        records.push({ key, value });
        byteCount += key.length + value.length;
        if (byteCount >= maxBytes || records.length >= MAX_BATCH_ROWS) break;
      }
      return records;
    });
  }

  write(changes: readonly KeyValueChange[], condition: KeyValueCondition): Promise<boolean> {
    return this.call('write', async () => {
      const isWritten: unknown = await this.store.write(changes, condition);
      if (typeof isWritten !== 'boolean') throw misbehaviour('write() must return whether its condition held');
      return isWritten;
    });
  }

  close(): Promise<void> {
    return this.transitions.run(async () => {
      const wasOpen = this.state === 'open' || this.state === 'failed';
      this.state = 'closed';
      await Promise.allSettled(this.inFlight);
      if (wasOpen) await this.store.close?.();
    });
  }

  private async call<Result>(method: 'get' | 'scan' | 'write', action: () => Promise<Result>): Promise<Result> {
    // With a synchronous store, a caller's loop would otherwise block heartbeats until it ends.
    await setImmediate();
    const { result } = await this.transitions.run(async () => {
      await this.ensureOpen();
      const started = action().catch((error: unknown) => {
        if (this.state === 'open') this.state = 'failed';
        throw failure(method, error);
      });
      this.inFlight.add(started);
      return { result: started.finally(() => this.inFlight.delete(started)) };
    });
    return result;
  }

  /** After a failed write, what a store has in memory may differ from what it has on disk. Opening it again settles that. */
  private async ensureOpen(): Promise<void> {
    if (this.state === 'open') return;
    if (this.state === 'closed') throw new LogStoreError('unavailable', 'the key-value store is closed');
    await Promise.allSettled(this.inFlight);
    const wasOpen = this.state === 'failed';
    this.state = 'new';
    let method = 'close';
    try {
      if (wasOpen) await this.store.close?.();
      method = 'open';
      await this.store.open?.();
    } catch (error) {
      throw failure(method, error);
    }
    this.state = 'open';
  }
}

/** The store breaks the contract of `KeyValueStore`, so the node must not rely on it. */
export function misbehaviour(rule: string): LogStoreError {
  return new LogStoreError('unsafe', `the key-value store cannot be used: ${rule}`);
}

function failure(method: string, error: unknown): LogStoreError {
  if (error instanceof LogStoreError) return error;
  const message = `${method}() of the key-value store failed: ${reasonOf(error)}`;
  return new LogStoreError(method === 'write' ? 'outcomeUnknown' : 'unavailable', message, { cause: error });
}

/** Libraries such as LevelDB give the reason only as the cause. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}

/** A store may reuse its buffers. */
function copyOf(bytes: unknown, method: string): Buffer {
  if (!(bytes instanceof Uint8Array)) throw misbehaviour(`${method}() must return bytes as Uint8Array or Buffer`);
  return Buffer.from(bytes);
}
