import type { IncomingMessage } from 'node:http';
import type { ErrorBody } from '@latchkey/contracts';
import { WireError } from '@latchkey/node-service';
import { SMALL_UPLOAD_BYTES } from './upload-limit.js';
import type { Reservation, UploadPool } from './upload-pool.js';

/** The reservation of one HTTP request's body. It is made only once the body has proved large, so headers alone take no room. */
export class BodyUpload {
  private reservation: Reservation | null = null;

  /** @param maxBytes reserved for a body whose final size is unknown */
  constructor(
    private readonly request: IncomingMessage,
    private readonly pool: UploadPool,
    private readonly maxBytes: number,
  ) {}

  get isReserved(): boolean {
    return this.reservation !== null;
  }

  /** Starts the flow of the body, so call it in the same tick as its reader subscribes. After the body's end, the caller must release. */
  follow(refuse: (error: ErrorBody) => void): void {
    const { request, maxBytes } = this;
    const { 'content-length': length = maxBytes, 'content-encoding': encoding } = request.headers;
    const pause = (): (() => void) => {
      request.pause();
      return () => request.resume();
    };
    let byteCount = 0;
    const count = (chunk: Buffer | string): void => {
      byteCount += Buffer.byteLength(chunk);
      if (byteCount <= SMALL_UPLOAD_BYTES) return;
      const size = encoding === undefined ? Math.min(Number(length), maxBytes) : maxBytes;
      const reservation = this.pool.reserve({ socket: request.socket, pause, refuse }, size);
      this.reservation = reservation;
      request.off('data', count).once('end', () => reservation.arrived());
      request.once('close', () => void (request.readableEnded || reservation.release()));
    };
    request.on('data', count);
  }

  /** Reserves room for a small body that has arrived, and is large when decompressed. @throws WireError */
  reserveWhole(): Promise<void> {
    return new Promise((resolve, reject) => {
      let isWaiting = false;
      const pause = (): (() => void) => {
        isWaiting = true;
        return resolve;
      };
      const refuse = (error: ErrorBody): void => reject(new WireError(error));
      this.reservation = this.pool.reserve({ socket: this.request.socket, pause, refuse }, this.maxBytes);
      this.reservation.arrived();
      if (!isWaiting) resolve();
    });
  }

  release(): void {
    this.reservation?.release();
  }
}
