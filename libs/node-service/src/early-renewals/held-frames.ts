import { errorBody, type ErrorBody, type ParsedFrame } from '@latchkey/contracts';
import type { Scheduler, Steps } from '@latchkey/scheduler';
import type { EarlyRenewals } from './early-renewals.js';

/** For all connections together. A request counts as its bytes and this overhead. */
const MAX_HELD_BYTES = 32 * 1024 * 1024;
const REQUEST_OVERHEAD_BYTES = 256;
/** An SDK repeats a request after this code, but stays. After UNAVAILABLE, or without a response, it would keep reconnecting. */
const LOADING = errorBody('OVERLOADED', 'a takeover is in progress; request not executed');

export type FrameReceiver = {
  execute(frame: ParsedFrame): void;
  refuse(id: number, error: ErrorBody): void;
};

type Held = { readonly frames: ParsedFrame[]; byteCount: number };

/** Keeps the SDKs' requests, other than renewals, in order until the store has loaded. A handshake does not say which kind will follow. */
export class HeldFrames {
  private readonly held = new Map<FrameReceiver, Held>();
  private byteCount = 0;

  constructor(
    private readonly early: Pick<EarlyRenewals, 'loading'>,
    private readonly scheduler: Scheduler,
  ) {}

  pass(receiver: FrameReceiver, frame: ParsedFrame, frameBytes: number): void {
    const { loading } = this.early;
    if (loading === null && !this.held.has(receiver)) return receiver.execute(frame);
    const byteCount = frameBytes + frame.requests.length * REQUEST_OVERHEAD_BYTES;
    const renewals: ParsedFrame['requests'][number][] = [];
    const others: typeof renewals = [];
    for (const request of frame.requests) {
      const op: unknown = Object(request[1]).op;
      if (op === 'leaseKeepAlive') renewals.push(request);
      // An SDK probes a silent connection with `status`.
      else if (op === 'status' || this.byteCount + byteCount > MAX_HELD_BYTES) receiver.refuse(request[0], LOADING);
      else others.push(request);
    }
    receiver.execute({ ...frame, requests: renewals });
    if (others.length === 0) return;
    const held = this.held.get(receiver) ?? { frames: [], byteCount: 0 };
    if (!this.held.has(receiver)) void loading?.then(() => this.scheduler.share(this.release(receiver)));
    this.held.set(receiver, held);
    held.frames.push({ ...frame, requests: others });
    held.byteCount += byteCount;
    this.byteCount += byteCount;
  }

  /** Call when the connection has closed. */
  drop(receiver: FrameReceiver): void {
    const held = this.held.get(receiver);
    if (held === undefined) return;
    this.byteCount -= held.byteCount;
    held.frames.length = 0;
    this.held.delete(receiver);
  }

  private *release(receiver: FrameReceiver): Steps {
    for (const frame of this.held.get(receiver)?.frames ?? []) {
      receiver.execute(frame);
      yield;
    }
    this.drop(receiver);
  }
}
