import type { ServerResponse } from 'node:http';
import { UnreadOutput } from '@latchkey/node-service';
import { destroyWhenStalled } from './stalled-response.js';

/** No HTTP read begins while clients have this many bytes left to read. */
export const MAX_UNREAD_BYTES = 64 * 1024 * 1024;
/** A client that reads nothing of a response for this long is disconnected. */
export const MAX_SILENCE_MS = 30_000;

export type UnreadAnswersOptions = {
  readonly maxUnreadBytes?: number;
  readonly maxSilenceMs?: number;
};

/**
 * Counts the HTTP responses that stay in memory until their clients read them, across all connections (FAILURE-MODES
 * 48).
 */
export class UnreadAnswers {
  readonly unread: UnreadOutput;
  private readonly maxSilenceMs: number;
  private readonly written = new Set<ServerResponse>();

  constructor({ maxUnreadBytes = MAX_UNREAD_BYTES, maxSilenceMs = MAX_SILENCE_MS }: UnreadAnswersOptions = {}) {
    this.unread = new UnreadOutput(() => this.unsentBytes, maxUnreadBytes);
    this.maxSilenceMs = maxSilenceMs;
  }

  private get unsentBytes(): number {
    let byteCount = 0;
    for (const { writableLength } of this.written) byteCount += writableLength;
    return byteCount;
  }

  /**
   * Call it with each response, before any work is done for it. A pipelined request begins only once the earlier
   * responses on its connection have been read: a thousand requests fit into one packet, and each could ask for
   * megabytes.
   */
  follow(response: ServerResponse, begin: () => void): void {
    response.on('prefinish', () => {
      // The kernel takes most responses at once.
      if (response.writableLength === 0) return;
      this.written.add(response);
      response.once('close', () => this.written.delete(response));
      destroyWhenStalled(response, this.maxSilenceMs);
    });
    if (response.socket !== null) return begin();
    response.once('socket', () => {
      // Clear the socket's timeout, which was the time for reading the previous response.
      response.setTimeout(0);
      begin();
    });
  }
}
