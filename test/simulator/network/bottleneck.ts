import type { EventQueue } from '../world/event-queue.js';

const FIELD_BYTES = 4;

/** One direction of a connection with limited bandwidth: a message waits until the earlier ones have passed. */
export class Bottleneck {
  byteCount = 0;
  private freeAtMs = 0;

  /** @param pieceBytes a TLS record, which is the least that a receiver can read */
  constructor(private readonly pieceBytes = 16 * 1024) {}

  /** Returns when the message will have passed, and calls `onPiece` as each part before its last one does. */
  pass(queue: EventQueue, message: unknown, bytesPerMs: number, onPiece: () => void): number {
    const sizeBytes = sizeOf(message);
    const startMs = Math.max(queue.nowMs, this.freeAtMs);
    for (let passed = this.pieceBytes; passed < sizeBytes; passed += this.pieceBytes)
      queue.schedule(startMs + passed / bytesPerMs, onPiece, true);
    this.byteCount += sizeBytes;
    this.freeAtMs = startMs + sizeBytes / bytesPerMs;
    return this.freeAtMs;
  }
}

/** An estimate, because simulated messages are not encoded. */
function sizeOf(value: unknown): number {
  if (value instanceof Uint8Array || typeof value === 'string') return value.length;
  if (typeof value !== 'object' || value === null) return FIELD_BYTES;
  return Object.values(value).reduce((sum: number, each) => sum + sizeOf(each), 0);
}
