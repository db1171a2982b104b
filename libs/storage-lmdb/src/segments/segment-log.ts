import { invariant, type HardState, type LogEntry, type LogPosition } from '@latchkey/raft';
import { LogStoreError, type PersistBatch } from '@latchkey/replica';
import { messageOf } from '@latchkey/text';
import { rollback } from '../file/store-errors.js';
import { emptyHead, keptIndexOf, type LogEnd, type LogHead, type Segment } from '../log/log-head.js';
import type { Disk } from './disk.js';
import { assertHeadIsCurrent, readLog, readSegment, type ReadLog } from './read-segments.js';
import { decodeRecord, encodeRecord, idOfSegmentName, numberOfSegment, segmentName } from './segment-format.js';
import { SEGMENT_SIZES, SegmentSupply, type SegmentSizes } from './segment-supply.js';
import type { SegmentWriter } from './segment-writer.js';

/** The head, which names the segments. All three throw LogStoreError; `commit` is atomic, durable and fenced. */
export type HeadStore = {
  read(): LogHead;
  commit(head: LogHead): Promise<void>;
  assertOwner(): void;
};

/** Told of what a load repairs or discards. */
export type RecoveryLogger = Record<'info' | 'warn', (message: string, details: Record<string, unknown>) => void>;

const TORN_RECORD =
  'dropped a torn record at the end of the log; an interrupted write was never acknowledged, ' +
  'so nothing is lost unless the disk has damaged data that it had synced';

export type Installation = Pick<LogHead, 'base' | 'generation'> & {
  readonly hardState: HardState | null;
  readonly keepsTail: boolean;
};

/**
 * The append-only part of the log. It continues the entries that LMDB holds, so a store needs no copying to begin using it.
 * A process appends only to segments that it has created; the head seals those of its predecessor. Methods that write run one at a time.
 */
export class SegmentLog {
  private readonly supply: SegmentSupply;
  private writer: SegmentWriter | null = null;
  /** Null while the head has it. */
  private knownEnd: LogEnd | null = null;
  /** Until the next `load`, nothing is appended or sealed. */
  private failure: unknown = new LogStoreError('unavailable', 'the log is not loaded');

  constructor(
    private readonly disk: Disk,
    private readonly heads: HeadStore,
    sizes: SegmentSizes = SEGMENT_SIZES,
  ) {
    this.supply = new SegmentSupply(disk, sizes, () => (heads.read().lastSegmentNumber ?? 0) + 1);
  }

  /** As of the last write that succeeded. @throws LogStoreError if there are segments that could not be read */
  end(head: LogHead): LogEnd {
    if (this.knownEnd !== null) return this.knownEnd;
    if ((head.segments ?? []).length > 0) throw this.failure;
    return { hardState: head.hardState, lastIndex: head.lastIndex };
  }

  /** Call it after the claim, so that it finds every record that the previous owner has acknowledged. @throws LogStoreError */
  load(olderOf: (head: LogHead) => readonly LogEntry[], logger?: RecoveryLogger): Promise<ReadLog> {
    return this.failing('unavailable', async () => {
      await this.release();
      const head = this.heads.read();
      await assertHeadIsCurrent(this.disk, () => this.heads.read());
      // Before any write, because the disk may be full.
      const files = await this.removeUnused();
      if (files.length > 0) logger?.info('deleted segments that are not part of the log', { files });
      const log = await readLog(this.disk, head, olderOf(head));
      const { torn, lastIndex } = log;
      // Before the seal, after which no load finds the record.
      if (torn !== null) logger?.warn(TORN_RECORD, { ...torn, lastIndex });
      const last = head.segments?.at(-1);
      if (last?.sealedBytes === null) {
        await this.sealInherited(head, log);
        const file = this.disk.pathOf(segmentName(last.id));
        logger?.info('the log was not closed cleanly; recovered it up to its last whole record', { file, lastIndex });
      }
      this.knownEnd = head.segments === undefined ? null : { hardState: log.hardState, lastIndex };
      this.failure = null;
      return log;
    });
  }

  /** One synchronous write, unless a segment begins. @throws LogStoreError */
  append(batch: PersistBatch): Promise<void> {
    return this.failing('outcomeUnknown', async () => {
      if (this.failure !== null) throw this.failure;
      const end = this.knownEnd ?? this.end(this.heads.read());
      const { entries } = batch;
      const keptIndex = keptIndexOf(batch, end, () => this.heads.read().base);
      const hardState = batch.hardState ?? end.hardState;
      const record = encodeRecord({ keptIndex, hardState, entries });
      const writer =
        this.writer !== null && this.writer.freeBytes >= record.length ? this.writer : await this.rotate(record.length);
      await writer.append(record);
      // A process that claims the store from now on will find the record. One that has claimed it may have missed it.
      this.heads.assertOwner();
      this.knownEnd = { hardState, lastIndex: keptIndex + entries.length };
      if (writer.freeBytes < writer.usedBytes) this.supply.prepare();
    });
  }

  /** @throws LogStoreError */
  async compact(base: LogPosition): Promise<void> {
    const head = this.heads.read();
    if (base.index > head.base.index) await this.heads.commit(withoutCompacted({ ...head, base }));
  }

  /** One commit of the head. @throws LogStoreError */
  install({ base, generation, hardState, keepsTail }: Installation): Promise<void> {
    return this.failing('outcomeUnknown', async () => {
      if (this.failure !== null) throw this.failure;
      const head = this.sealedHead();
      const { lastIndex } = this.end(head);
      const kept = { base, generation, hardState: hardState ?? head.hardState };
      // First, because the file is garbage from the moment of the commit.
      await this.closeWriter();
      await this.heads.commit(
        keepsTail
          ? withoutCompacted({ ...head, ...kept })
          : { ...kept, lastIndex: base.index, ...numbering(head.lastSegmentNumber) },
      );
      this.knownEnd = keepsTail && head.segments !== undefined ? { hardState: kept.hardState, lastIndex } : null;
    });
  }

  /** Runs a commit that replaces the head with an empty one. The old head may be unreadable. @throws LogStoreError */
  reset(commit: (head: LogHead) => Promise<void>): Promise<void> {
    return this.failing('outcomeUnknown', async () => {
      await this.release();
      const numbers = (await this.disk.list()).flatMap((name) => idOfSegmentName(name) ?? []).map(numberOfSegment);
      await commit({ ...emptyHead(), ...numbering(Math.max(0, ...numbers)) });
      this.knownEnd = null;
      this.failure = null;
    });
  }

  /** Returns the names of the deleted files. @throws LogStoreError */
  async removeUnused(): Promise<readonly string[]> {
    try {
      return await this.supply.removeUnused(() => {
        this.heads.assertOwner();
        return (this.heads.read().segments ?? []).map(({ id }) => id);
      });
    } catch (error) {
      throw this.storeError('unavailable', error);
    }
  }

  /** Checks every durable record again, and yields its size and number of entries. @throws LogStoreError */
  async *verify(): AsyncIterable<{ readonly rowCount: number; readonly byteCount: number }> {
    const { writer } = this;
    const usedBytes = writer?.usedBytes ?? 0;
    for (const segment of this.heads.read().segments ?? []) {
      const sealedBytes = segment.sealedBytes ?? (segment.id === writer?.id ? usedBytes : 0);
      const { records } = await readSegment(this.disk, { ...segment, sealedBytes }).catch((error: unknown) => {
        // It may have been compacted meanwhile.
        if (this.heads.read().segments?.some(({ id }) => id === segment.id) === true) throw error;
        return { records: [] };
      });
      for (const record of records) yield { rowCount: decodeRecord(record).entries.length, byteCount: record.length };
    }
  }

  /** @throws LogStoreError `corrupt` with `isRollback` if the segment no longer holds what this process has written */
  assertInPlace(): void {
    if (this.writer === null) return;
    let replacement: string | null;
    try {
      replacement = this.writer.findReplacement();
    } catch (error) {
      throw this.storeError('unavailable', error);
    }
    if (replacement !== null) throw rollback(this.disk.pathOf(segmentName(this.writer.id)), replacement);
  }

  /** After this, damage to the last record is reported too. Otherwise the next process takes it for a torn write. @throws LogStoreError */
  async seal(): Promise<void> {
    if (this.writer !== null && this.failure === null) await this.heads.commit(this.sealedHead());
  }

  /** Closes the files. */
  async release(): Promise<void> {
    this.failure ??= new LogStoreError('unavailable', 'the log is not loaded');
    await this.closeWriter();
    await this.supply.reset();
  }

  private async rotate(minBytes: number): Promise<SegmentWriter> {
    const writer = await this.supply.take(minBytes);
    try {
      const head = this.sealedHead();
      const end = this.end(head);
      const next: Segment = {
        id: writer.id,
        sizeBytes: writer.sizeBytes,
        indexBefore: end.lastIndex,
        sealedBytes: null,
      };
      this.knownEnd = end;
      await this.heads.commit({
        ...head,
        segments: [...(head.segments ?? []), next],
        ...numbering(numberOfSegment(writer.id)),
      });
    } catch (error) {
      await writer.close();
      throw error;
    }
    this.supply.named(writer);
    await this.closeWriter();
    this.writer = writer;
    return writer;
  }

  /**
   * After a failed sync the system may return the record from its cache, never write it, and report no error again. So the record that
   * may be in that state is written anew, to a segment of its own.
   */
  private async sealInherited(head: LogHead, { hardState, doubtful }: ReadLog): Promise<void> {
    const segments = withLastSealed(head.segments ?? [], doubtful?.offset ?? 0);
    if (doubtful === null) return this.heads.commit({ ...head, segments });
    const { record, indexBefore } = doubtful;
    const copy = await this.supply.create(record.length, 0);
    try {
      await copy.append(record);
    } finally {
      await copy.close();
    }
    const last: Segment = { id: copy.id, sizeBytes: record.length, indexBefore, sealedBytes: record.length };
    await this.heads.commit({ ...head, hardState, segments: [...segments, last] });
    this.supply.named(copy);
  }

  private sealedHead(): LogHead {
    const head = this.heads.read();
    if (this.writer === null) return head;
    invariant(head.segments?.at(-1)?.id === this.writer.id, 'the head does not name the segment that is written');
    return {
      ...head,
      hardState: this.end(head).hardState,
      segments: withLastSealed(head.segments, this.writer.usedBytes),
    };
  }

  private async closeWriter(): Promise<void> {
    const { writer } = this;
    this.writer = null;
    await writer?.close();
  }

  private async failing<Result>(code: 'outcomeUnknown' | 'unavailable', work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      this.failure = this.storeError(code, error);
      throw this.failure;
    }
  }

  /** Only errors of the file system are wrapped: any other is a LogStoreError already, or a bug. */
  private storeError(code: 'outcomeUnknown' | 'unavailable', error: unknown): unknown {
    if (!(error instanceof Error && 'syscall' in error)) return error;
    const message = `cannot use the log in ${this.disk.pathOf('')} (is the disk full?): ${messageOf(error)}`;
    return new LogStoreError(code, message, { cause: error, summary: 'the store cannot be written' });
  }
}

/** A head of format 1 stays as Latchkey 0.2 wrote it. */
const numbering = (lastSegmentNumber: number = 0): Pick<LogHead, 'lastSegmentNumber'> =>
  lastSegmentNumber === 0 ? {} : { lastSegmentNumber };

/** An empty segment stays too: it may be all that says where the log ends. */
const withLastSealed = (segments: readonly Segment[], sealedBytes: number): readonly Segment[] =>
  segments.map((segment) => (segment.sealedBytes === null ? { ...segment, sealedBytes } : segment));

/** All that precedes a segment is needless once the base has reached the index at which that segment began. */
function withoutCompacted(head: LogHead): LogHead {
  const first = head.segments?.findLastIndex(({ indexBefore }) => indexBefore <= head.base.index) ?? -1;
  if (head.segments === undefined || first < 0) return head;
  return { ...head, lastIndex: Math.min(head.lastIndex, head.base.index), segments: head.segments.slice(first) };
}
