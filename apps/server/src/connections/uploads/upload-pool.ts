import { NARROW_LINK_BYTES_PER_SECOND } from '@latchkey/bytes';
import { errorBody, type ErrorBody } from '@latchkey/contracts';

/**
 * How long an upload may wait for room. It is below the 10 s that a request body may pause, so that the refusal names
 * the real cause.
 */
export const MAX_WAIT_MS = 8_000;
export const PROGRESS_INTERVAL_MS = 2_000;
/** While others wait, an upload must receive this much in each interval: half of what a narrow link carries. */
export const MIN_PROGRESS_BYTES = (NARROW_LINK_BYTES_PER_SECOND / 2) * (PROGRESS_INTERVAL_MS / 1_000);

/** How often the first upload in line asks whether the node is still behind. */
export const BEHIND_CHECK_MS = 5;

export type PoolLimits = {
  readonly maxBytes: number;
  readonly maxWaiting: number;
  /** Uploads that start together are read in one turn of the event loop. Once this much has started, the rest wait for the next turn. */
  readonly bytesPerTurn: number;
};

/** The source of one large body or message. */
export type Sender = {
  readonly socket: { readonly bytesRead: number };
  /** Stops reading, until the returned function is called. */
  pause(): () => void;
  /** The sender must drop what it has received. Its reservation has ended. */
  refuse(error: ErrorBody): void;
};

export type Reservation = {
  /** The last byte has arrived, so no more progress is expected. */
  arrived(): void;
  /** Idempotent. */
  release(): void;
};

type Upload = {
  readonly sender: Sender;
  readonly byteCount: number;
  hasArrived: boolean;
  timer?: NodeJS.Timeout;
  resume?: () => void;
};

/**
 * Memory for large uploads, given out in the order of arrival. An upload reserves its whole size, because uploads that each had a part
 * could wait for one another for ever.
 */
export class UploadPool {
  private readonly admitted = new Set<Upload>();
  private readonly waiting = new Set<Upload>();
  private reservedBytes = 0;
  private startedBytes = 0;
  private behindCheck: NodeJS.Timeout | null = null;

  /** @param isBehind whether the node has yet to write or apply much of what it has received; no upload starts meanwhile */
  constructor(
    private readonly limits: PoolLimits,
    private readonly isBehind: () => boolean = () => false,
  ) {}

  /** Pauses the sender until there is room. May refuse it before returning. */
  reserve(sender: Sender, byteCount: number): Reservation {
    const upload: Upload = { sender, byteCount, hasArrived: false };
    if (this.waiting.size === 0 && this.fits(upload)) this.admit(upload);
    else if (this.waiting.size < this.limits.maxWaiting) this.enqueue(upload);
    else this.refuse(upload, `${this.limits.maxWaiting} more are waiting`);
    return { arrived: () => void (upload.hasArrived = true), release: () => this.release(upload) };
  }

  private fits({ byteCount }: Upload): boolean {
    const { maxBytes, bytesPerTurn } = this.limits;
    if (this.startedBytes >= bytesPerTurn || this.reservedBytes + byteCount > maxBytes) return false;
    if (!this.isBehind()) return true;
    this.behindCheck ??= setTimeout(() => {
      this.behindCheck = null;
      this.admitWaiting();
    }, BEHIND_CHECK_MS).unref();
    return false;
  }

  private enqueue(upload: Upload): void {
    this.waiting.add(upload);
    upload.timer = setTimeout(() => this.refuse(upload, `this one has waited ${MAX_WAIT_MS} ms`), MAX_WAIT_MS).unref();
    upload.resume = upload.sender.pause();
  }

  private admit(upload: Upload): void {
    this.admitted.add(upload);
    this.reservedBytes += upload.byteCount;
    if (this.startedBytes === 0) setImmediate(() => this.endTurn());
    this.startedBytes += upload.byteCount;
    const { socket } = upload.sender;
    let { bytesRead } = socket;
    upload.timer = setInterval(() => {
      const isSlow = !upload.hasArrived && socket.bytesRead - bytesRead < MIN_PROGRESS_BYTES;
      bytesRead = socket.bytesRead;
      if (isSlow && this.waiting.size > 0)
        this.refuse(upload, `this one sent less than ${MIN_PROGRESS_BYTES} bytes in ${PROGRESS_INTERVAL_MS} ms`);
    }, PROGRESS_INTERVAL_MS).unref();
  }

  private refuse(upload: Upload, reason: string): void {
    const max = this.limits.maxBytes;
    const message = `this node is at its limit of ${max} bytes of large uploads, and ${reason}; retry later`;
    upload.sender.refuse(errorBody('OVERLOADED', message, { limit: 'uploads', max }));
    this.release(upload);
  }

  private release(upload: Upload): void {
    clearTimeout(upload.timer);
    if (this.admitted.delete(upload)) this.reservedBytes -= upload.byteCount;
    else if (this.waiting.delete(upload)) upload.resume?.();
    this.admitWaiting();
  }

  private endTurn(): void {
    this.startedBytes = 0;
    this.admitWaiting();
  }

  private admitWaiting(): void {
    for (const next of this.waiting) {
      if (!this.fits(next)) return;
      this.waiting.delete(next);
      clearTimeout(next.timer);
      this.admit(next);
      next.resume?.();
    }
  }
}
