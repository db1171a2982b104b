import type { Disk } from './disk.js';
import { idOfSegmentName, newSegmentId, segmentName } from './segment-format.js';
import { SegmentWriter } from './segment-writer.js';

/** Each segment is twice the size of the one before, so that a start is quick and a small store stays small. */
export type SegmentSizes = { readonly firstBytes: number; readonly maxBytes: number };

export const SEGMENT_SIZES: SegmentSizes = { firstBytes: 256 * 1024, maxBytes: 8 * 1024 * 1024 };

/** Creates segment files ahead of need, and deletes those that the log does not use. */
export class SegmentSupply {
  /** Created by this process, and perhaps not named by the head yet. */
  private readonly pendingIds = new Set<string>();
  private spare: Promise<SegmentWriter | null> | null = null;
  private nextBytes: number;

  constructor(
    private readonly disk: Disk,
    private readonly sizes: SegmentSizes,
    private readonly nextNumber: () => number,
  ) {
    this.nextBytes = sizes.firstBytes;
  }

  /** If this fails, `take` tries again and reports the error. */
  prepare(): void {
    this.spare ??= this.create(this.nextBytes, this.nextNumber()).catch(() => null);
  }

  /** An empty segment with room for `minBytes`. */
  async take(minBytes: number): Promise<SegmentWriter> {
    const spare = await this.takeSpare();
    const isFit = spare !== null && spare.sizeBytes >= minBytes;
    if (spare !== null && !isFit) await this.discard(spare);
    const writer = isFit ? spare : await this.create(Math.max(minBytes, this.nextBytes), this.nextNumber());
    this.nextBytes = Math.min(2 * writer.sizeBytes, this.sizes.maxBytes);
    return writer;
  }

  async create(sizeBytes: number, number: number): Promise<SegmentWriter> {
    const id = newSegmentId(number);
    this.pendingIds.add(id);
    try {
      // Nothing waits for a spare until it is taken.
      return await SegmentWriter.create(this.disk, id, sizeBytes, () => this.spare === null);
    } catch (error) {
      // On a full disk, the part that was written is in the way.
      await this.remove(id);
      throw error;
    }
  }

  /** From now on, only the head keeps the file. */
  named({ id }: SegmentWriter): void {
    this.pendingIds.delete(id);
  }

  /** Discards the spare, and stops protecting files whose commit failed. */
  async reset(): Promise<void> {
    const spare = await this.takeSpare();
    if (spare !== null) await this.discard(spare);
    this.pendingIds.clear();
    this.nextBytes = this.sizes.firstBytes;
  }

  /**
   * Returns the names of the deleted files.
   * @param usedIds is called after the listing, and throws unless this process is the owner: so no listed file is that of a newer one
   */
  async removeUnused(usedIds: () => readonly string[]): Promise<readonly string[]> {
    const listed = (await this.disk.list()).flatMap((name) => idOfSegmentName(name) ?? []);
    const used = new Set([...usedIds(), ...this.pendingIds]);
    const unused = listed.filter((id) => !used.has(id)).map(segmentName);
    for (const name of unused) await this.disk.remove(name);
    return unused;
  }

  private takeSpare(): Promise<SegmentWriter | null> | null {
    const { spare } = this;
    this.spare = null;
    return spare;
  }

  private async discard(writer: SegmentWriter): Promise<void> {
    await writer.close();
    await this.remove(writer.id);
  }

  /** What stays is left to `removeUnused`. */
  private async remove(id: string): Promise<void> {
    await this.disk.remove(segmentName(id)).catch(() => undefined);
    this.pendingIds.delete(id);
  }
}
