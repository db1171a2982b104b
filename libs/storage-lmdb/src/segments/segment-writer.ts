import type { Disk, DiskFile } from './disk.js';
import { HEADER_BYTES, placeRecord, segmentName } from './segment-format.js';

/** Zeros are written in pieces, so that a commit does not queue behind all of them. Each takes a turn of the event loop. */
const ZERO_BYTES_PER_WRITE = 512 * 1024;

/** A segment that this process has created. No other process writes to it, and it is not written again after a failure. */
export class SegmentWriter {
  /** The end of the records that are durable. */
  usedBytes = 0;
  private last = { header: Buffer.alloc(0), offset: 0 };

  private constructor(
    private readonly disk: Disk,
    private readonly file: DiskFile,
    readonly id: string,
    readonly sizeBytes: number,
  ) {}

  /**
   * The file and its name are durable when this resolves. Its blocks are written, not merely reserved: on a file system that
   * overwrites in place, an append then needs no space and costs one flush. A copy-on-write one allocates for every append.
   * @param isAwaited whether a commit waits for the segment, which then gets the rest of its zeros in one write
   */
  static async create(disk: Disk, id: string, sizeBytes: number, isAwaited: () => boolean): Promise<SegmentWriter> {
    const writer = new SegmentWriter(disk, await disk.create(segmentName(id)), id, sizeBytes);
    try {
      const piece = Buffer.alloc(Math.min(sizeBytes, ZERO_BYTES_PER_WRITE));
      for (let at = 0; at < sizeBytes;) {
        const zeros = isAwaited() ? Buffer.alloc(sizeBytes - at) : piece.subarray(0, sizeBytes - at);
        await writer.write(zeros, at);
        at += zeros.length;
      }
      await disk.syncDirectory();
      return writer;
    } catch (error) {
      await writer.close();
      throw error;
    }
  }

  get freeBytes(): number {
    return this.sizeBytes - this.usedBytes;
  }

  /** @param record from `encodeRecord` or `recordAt`, and no larger than `freeBytes` */
  async append(record: Buffer): Promise<void> {
    const offset = this.usedBytes;
    placeRecord(record, { id: this.id, offset });
    await this.write(record, offset);
    this.last = { header: Buffer.from(record.subarray(0, HEADER_BYTES)), offset };
    this.usedBytes += record.length;
  }

  /** What has happened to the file if it no longer holds the last record; otherwise null. */
  findReplacement(): string | null {
    return this.file.findReplacement(this.last.header, this.last.offset);
  }

  /** Never rejects: all that counts was synced before. */
  close(): Promise<void> {
    return this.file.close().catch(() => undefined);
  }

  private async write(bytes: Buffer, position: number): Promise<void> {
    for (let done = 0; done < bytes.length;) {
      const count = await this.file.write(done === 0 ? bytes : bytes.subarray(done), position + done);
      if (count === 0) throw Object.assign(new Error('the file system accepted no bytes'), { syscall: 'write' });
      done += count;
    }
    if (!this.disk.isWriteSynchronous) await this.file.sync();
  }
}
