import type { LogIndex } from '../ids.js';

export type InFlightLimits = { readonly maxAppends: number; readonly maxBytes: number };

export type SentAppend = { readonly lastIndex: LogIndex; readonly sizeBytes: number };

/**
 * Flow control: the unacknowledged appends in flight to one peer. Empty appends are not counted; losing one is
 * harmless.
 */
export class InFlightWindow {
  private sent: SentAppend[] = [];
  private sentBytes = 0;

  constructor(private readonly limits: InFlightLimits) {}

  get appends(): number {
    return this.sent.length;
  }

  get isEmpty(): boolean {
    return this.sent.length === 0;
  }

  get isFull(): boolean {
    return this.sent.length >= this.limits.maxAppends || this.sentBytes >= this.limits.maxBytes;
  }

  /** Bytes that may still be sent. If the window is empty, the sender lets one entry of any size through. */
  get freeBytes(): number {
    return this.limits.maxBytes - this.sentBytes;
  }

  add(append: SentAppend): void {
    this.sent.push(append);
    this.sentBytes += append.sizeBytes;
  }

  /** Removes the appends that `matchIndex` acknowledges. One response may acknowledge several. */
  release(matchIndex: LogIndex): void {
    let released = 0;
    for (const append of this.sent) {
      if (append.lastIndex > matchIndex) break;
      this.sentBytes -= append.sizeBytes;
      released += 1;
    }
    if (released > 0) this.sent.splice(0, released);
  }

  clear(): void {
    this.sent = [];
    this.sentBytes = 0;
  }
}
