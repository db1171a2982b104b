import type { ServerResponse } from 'node:http';
import { UnreadOutput } from '@latchkey/node-service';
import { destroyWhenStalled } from './limits/stalled-response.js';

/** No read is begun over HTTP while clients have yet to read so much. */
const MAX_UNREAD_BYTES = 64 * 1024 * 1024;
/** Who reads nothing of an answer for so long is cut off. */
const MAX_SILENCE_MS = 30_000;

export type UnreadAnswersOptions = {
  readonly maxUnreadBytes?: number;
  readonly maxSilenceMs?: number;
};

/** What was answered over HTTP lies in memory until the clients read it, of all connections together (FAILURE-MODES 48). */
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
   * To be called with each response, before anything is done for it. A request that came behind others on its connection begins
   * when they are answered and read: a thousand of them fit into one packet, and each could ask for megabytes.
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
      // The time that the answer before had to be read in.
      response.setTimeout(0);
      begin();
    });
  }
}
