import { pastValueBytes, type PastRevisionEvents, type Revision } from '@latchkey/state-machine';

/** Sizes are sampled this many times per size limit. */
const STEPS_PER_SIZE = 10;
/**
 * What a version costs in memory beside its key and value, even for a deletion. One revision may have a thousand of
 * them.
 */
const VERSION_BYTES = 250;

/** Tracks how many revisions back the last `maxBytes` of history reach. */
export class RevisionSizes {
  private readonly samples: { readonly revision: Revision; readonly byteCount: number }[] = [];
  /** The bytes of history noted so far. */
  private byteCount = 0;
  /** The latest revision that by itself turned more than the limit into history, as deleting a large range does. */
  private oversized: Revision | null = null;
  /** The revision that was noted last. A large one comes in parts. */
  private notedRevision = 0;
  private supersededBytes = 0;

  constructor(private readonly maxBytes: number) {}

  /** To be called with every applied entry. */
  note({ revisions }: { readonly revisions: readonly PastRevisionEvents[] }): void {
    const last = revisions.at(-1);
    if (last === undefined) return;
    for (const { revision, events } of revisions) {
      let supersededBytes = revision === this.notedRevision ? this.supersededBytes : 0;
      for (const event of events) {
        // History holds on to the value that was deleted or overwritten.
        const previousBytes = event.previous === null ? 0 : pastValueBytes(event.previous);
        const writtenBytes = event.type === 'put' ? pastValueBytes(event.record) : 0;
        const { key } = event.type === 'put' ? event.record : event;
        this.byteCount += VERSION_BYTES + key.length + Math.max(previousBytes, writtenBytes);
        supersededBytes += previousBytes;
      }
      this.notedRevision = revision;
      this.supersededBytes = supersededBytes;
      if (supersededBytes > this.maxBytes) this.oversized = revision;
    }
    const stepBytes = this.maxBytes / STEPS_PER_SIZE;
    if (this.byteCount - (this.samples.at(-1)?.byteCount ?? 0) < stepBytes) return;
    this.samples.push({ revision: last.revision, byteCount: this.byteCount });
    // Whether or not compactions succeed, only one sample beyond the limit is needed.
    while ((this.samples[1]?.byteCount ?? Infinity) <= this.byteCount - this.maxBytes) this.samples.shift();
  }

  /** The revision to compact to, once the history exceeds the limit by at least one step; otherwise null. */
  latestExcess(): Revision | null {
    const [oldest] = this.samples;
    if (oldest === undefined || this.byteCount - oldest.byteCount < this.maxBytes) return this.oversized;
    return this.oversized !== null && this.oversized > oldest.revision ? this.oversized : oldest.revision;
  }
}
