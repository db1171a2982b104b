import { randomInt } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { LogStoreError } from '@latchkey/replica';
import type { Transaction } from 'lmdb';
import { eventLoopScheduler, oneStep } from '@latchkey/scheduler';
import { messageOf } from '@latchkey/text';
import { openEnvironment, type Environment, type OpenOptions } from './environment.js';
import { FileGuard } from './file-guard.js';
import { gather } from './gather-changes.js';
import { commitOnThread } from './large-commit.js';
import { bytesOf, record, type Change, type KeyRange, type StoredRecord } from './records.js';
import { corruption, panic, rollback } from './store-errors.js';
import { UseMeter } from './use-meter.js';

/** The version of this record is the token of the process that may write. */
const OWNER_KEY = Buffer.from('owner');
const TOKEN_COUNT = 2 ** 48 - 1;
/** Bounds how long garbage collection delays another write. */
const MAX_DELETES_PER_COMMIT = 4_096;
const SHOWN_KEY_BYTES = 32;
/** MDB_PAGE_NOTFOUND and MDB_CORRUPTED. */
const CORRUPTION_CODES: ReadonlySet<unknown> = new Set([-30797, -30796]);
/**
 * After a failed write of a meta page, LMDB refuses every transaction until the file is opened again. lmdb-js reports that
 * as EINVAL, and names the cause only in the message.
 */
const PANIC = 'MDB_PANIC';

/** A handle per reader: lmdb-js gives readers of the same commit one reference-counted transaction. */
export type Snapshot = { readonly transaction: Transaction };

/** One LMDB file of checksummed records, writable only by the process that claimed it last. */
export class RecordFile {
  /** Null while the file is released. */
  private opened: Environment | null;
  private findDamage: (() => string | null) | null = null;
  private meter: UseMeter | null = null;
  private readonly guard: FileGuard;
  private readonly token = randomInt(1, TOKEN_COUNT);
  private readonly snapshots = new Set<Snapshot>();
  private queue: Promise<unknown> = Promise.resolve();
  private queuedCount = 0;
  private hasClaimed = false;
  private isClosed = false;

  constructor(
    readonly path: string,
    private readonly options?: OpenOptions,
  ) {
    this.opened = openEnvironment(path, options);
    this.guard = new FileGuard(path);
  }

  get wasEverClaimed(): boolean {
    return this.owner() !== undefined;
  }

  get snapshotCount(): number {
    return this.snapshots.size;
  }

  /** The pids of other processes that read the file. A node keeps its reader slot, and opening frees those of dead processes. */
  otherProcesses(): number[] {
    const pids = [...this.environment.readerList().matchAll(/^ *(\d+) /gm)].map(([, pid]) => Number(pid));
    return pids.filter((pid) => pid !== process.pid);
  }

  /**
   * LMDB keeps the pages that were read mapped, and the buffers of its largest transaction allocated, for as long as the file is open. From
   * now on the file is closed after heavy use, until its next use. Other processes do not see a reader meanwhile.
   */
  releaseAfterUse(): void {
    this.meter = new UseMeter(() => {
      if (this.queuedCount > 0 || this.snapshots.size > 0) return false;
      this.findDamage = this.guard.released();
      const closing = this.opened?.close();
      this.opened = null;
      void this.exclusive(() => Promise.allSettled([closing]));
      return true;
    });
  }

  /** Fences the previous owner. A process that was fenced cannot take the file back. */
  async claim(): Promise<void> {
    if (!this.hasClaimed) {
      await this.exclusive(() => this.committed(this.environment.put(OWNER_KEY, Buffer.of(0), this.token)));
      this.hasClaimed = true;
    }
    this.assertOwner();
  }

  /** @throws LogStoreError `corrupt` with `isRollback` if the path no longer holds what this process has committed */
  assertInPlace(): void {
    this.assertOpen();
    let replacement: string | null;
    try {
      replacement = this.guard.findReplacement();
    } catch (error) {
      throw new LogStoreError('unavailable', `cannot read ${this.path}: ${messageOf(error)}`, { cause: error });
    }
    if (replacement !== null) throw rollback(this.path, replacement);
  }

  assertOwner(): void {
    if (this.owner() !== this.token) throw this.fenced();
  }

  get(key: Buffer): StoredRecord | null {
    const entry = this.reading(() => this.environment.getEntry(key));
    return entry === undefined ? null : this.verified(key, entry);
  }

  getJson(key: Buffer): unknown {
    const found = this.get(key);
    return found === null ? null : JSON.parse(found.value.toString());
  }

  /** Visits records in key order until `visit` returns false. */
  scan(range: KeyRange & Partial<Snapshot>, visit: (found: StoredRecord) => boolean): void {
    this.reading(() => {
      for (const entry of this.environment.getRange({ ...range, versions: true })) {
        if (!visit(this.verified(entry.key, entry))) return;
      }
    });
  }

  count(range: KeyRange): number {
    return this.reading(() => this.environment.getKeysCount({ ...range }));
  }

  /** Pins the current contents. LMDB reuses no page that is freed before `releaseSnapshot`. */
  takeSnapshot(): Snapshot {
    const snapshot = { transaction: this.reading(() => this.environment.useReadTransaction()) };
    this.environment.resetReadTxn();
    this.snapshots.add(snapshot);
    return snapshot;
  }

  releaseSnapshot(snapshot: Snapshot): void {
    if (this.snapshots.delete(snapshot)) snapshot.transaction.done();
  }

  /**
   * Runs read-modify-write sequences one at a time. Every `commit` belongs inside one. If none is running, `work` starts at once, so
   * that the disk writes while the node applies entries.
   */
  async exclusive<Result>(work: () => Promise<Result>): Promise<Result> {
    const previous = this.queue;
    let done: (() => void) | undefined;
    this.queue = new Promise<void>((resolve) => (done = resolve));
    this.queuedCount += 1;
    try {
      if (this.queuedCount > 1) await previous;
      this.assertOpen();
      return await work();
    } finally {
      this.queuedCount -= 1;
      done?.();
    }
  }

  /** One durable transaction on LMDB's writer thread, which checks the owner inside the transaction. */
  async commit(changes: readonly Change[]): Promise<void> {
    const { environment } = this;
    this.meter?.add(bytesOf(changes));
    const writing = environment.ifVersion(OWNER_KEY, this.token, () => {
      for (const change of changes) {
        if (change.value === null) void environment.remove(change.key);
        else void environment.put(change.key, change.value, change.checksum);
      }
    });
    if (!(await this.committed(writing))) throw this.fenced();
  }

  /** As `commit`, for any number of changes. Takes the pages over several turns of the event loop. */
  async commitPages(pages: Iterable<readonly Change[]>): Promise<void> {
    const { plain, packed } = await eventLoopScheduler.later(gather(pages));
    if (packed.length === 0)
      return eventLoopScheduler.share(
        oneStep(() => this.commit(plain)),
        'background',
      );
    for (const { byteLength } of packed) this.meter?.add(byteLength);
    // The thread opens the file by its path.
    this.assertInPlace();
    const isWritten = await this.committed(commitOnThread(this.path, { key: OWNER_KEY, token: this.token }, packed));
    this.environment.resetReadTxn();
    if (!isWritten) throw this.fenced();
  }

  /** Deletes in several commits. `garbage` is called before each, because other writes run in between. */
  async sweep(garbage: () => readonly KeyRange[], signal?: AbortSignal): Promise<void> {
    for (let hasMore = true; hasMore;) {
      if (signal?.aborted === true) return;
      hasMore = await this.exclusive(async () => {
        const keys = garbage().flatMap((range) =>
          this.reading(() => [...this.environment.getKeys({ ...range, limit: MAX_DELETES_PER_COMMIT })]),
        );
        if (keys.length > 0) await this.commit(keys.map((key) => ({ key, value: null })));
        return keys.length >= MAX_DELETES_PER_COMMIT;
      });
    }
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    this.meter?.cancel();
    await this.queue;
    this.guard.close();
    for (const snapshot of this.snapshots) this.releaseSnapshot(snapshot);
    await this.opened?.close();
  }

  private get environment(): Environment {
    if (this.opened !== null) return this.opened;
    // LMDB would create a missing file, and crash on a damaged one.
    this.assertInPlace();
    try {
      const damage = this.findDamage?.() ?? null;
      if (damage !== null) throw corruption(this.path, damage);
      this.opened = openEnvironment(this.path, this.options);
      return this.opened;
    } catch (error) {
      if (error instanceof LogStoreError) throw error;
      throw new LogStoreError('unavailable', `cannot open ${this.path}: ${messageOf(error)}`, { cause: error });
    }
  }

  private owner(): number | undefined {
    return this.reading(() => {
      // The cached read transaction does not show what another process has committed.
      this.environment.resetReadTxn();
      return this.environment.getEntry(OWNER_KEY)?.version;
    });
  }

  private verified(key: Buffer, entry: { readonly value: Buffer; readonly version?: number }): StoredRecord {
    const found = record(key, entry.value);
    this.meter?.add(key.length + entry.value.length);
    if (found.checksum === entry.version) return found;
    throw corruption(this.path, `checksum mismatch in record 0x${key.toString('hex', 0, SHOWN_KEY_BYTES)}`);
  }

  private reading<Result>(read: () => Result): Result {
    this.assertOpen();
    try {
      return read();
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && typeof error.code === 'number')) throw error;
      if (CORRUPTION_CODES.has(error.code)) throw corruption(this.path, error.message);
      if (error.message.includes(PANIC)) throw panic(this.path, error);
      throw new LogStoreError('unavailable', `cannot read ${this.path}: ${error.message}`, { cause: error });
    }
  }

  private async committed(writing: Promise<boolean>): Promise<boolean> {
    try {
      const isWritten = await writing;
      this.guard.committed();
      return isWritten;
    } catch (error) {
      // lmdb-js delivers the reason in a second rejected promise.
      const details = error instanceof Error && 'commitError' in error ? error.commitError : error;
      const cause: unknown = await Promise.race([details, setImmediate(error)]).catch((reason: unknown) => reason);
      const reason = messageOf(cause).replace(/: Attempting to write page.*/s, '');
      throw new LogStoreError('outcomeUnknown', `cannot write ${this.path} (is the disk full?): ${reason}`, {
        cause,
        summary: 'the store cannot be written',
      });
    }
  }

  private assertOpen(): void {
    if (this.isClosed) throw new LogStoreError('unavailable', 'the store is closed');
  }

  private fenced(): LogStoreError {
    // An older copy names another owner, too.
    this.assertInPlace();
    return new LogStoreError('fenced', `another process has taken over ${this.path}; run one node per data directory`);
  }
}
