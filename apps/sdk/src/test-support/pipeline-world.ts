import type { ClientRequest, ErrorBody, RequestFrame } from '@latchkey/contracts';
import { vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import type { PipelineParts } from '../requests/pipeline-parts.js';
import { RequestPipeline } from '../requests/request-pipeline.js';
import type { CallOptions } from '../requests/request-port.js';
import { REQUEST_TIMEOUT_MS, track } from './client-world.js';
import { refusal } from './fake-store.js';

export const PUT = { op: 'put', key: 'k', value: new Uint8Array(1) } as const;
export const GET = { op: 'get', key: 'k' } as const;
export const WATCH = { op: 'watch', range: { key: 'k' } } as const;
export const ACQUIRE = { op: 'acquire', space: 'locks', name: 'a', lease: 's1' } as const;
export const RELEASE = { ...ACQUIRE, op: 'release' } as const;
export const RENEWAL = { op: 'leaseKeepAlive', id: 's1' } as const;
export const THROTTLED = refusal('TOO_MANY', { limit: 'requestRate', retryAfterMs: 100, max: 1_000 });
/** Longer than any pause before a repeat. */
export const BACKOFF_MS = 250;

/** A connected pipeline with the session `s1`, whose frames the test reads and answers. */
export class PipelineWorld {
  readonly clock = new VirtualClock({ isForSdk: true });
  readonly frames: RequestFrame[] = [];
  readonly sessionRefused = vi.fn<PipelineParts['sessionRefused']>();
  readonly nodeUseless = vi.fn<PipelineParts['nodeUseless']>();
  readonly pipeline: RequestPipeline;
  #readCount = 0;

  constructor(parts: Partial<PipelineParts> = {}) {
    const { clock, sessionRefused, nodeUseless } = this;
    const send = (frame: RequestFrame): void => void this.frames.push(frame);
    const defaults = {
      clock,
      send,
      sessionRefused,
      nodeUseless,
      random: () => 0,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    };
    this.pipeline = new RequestPipeline({ ...defaults, ...parts });
    this.pipeline.setSession('s1');
    this.pipeline.connected();
  }

  /** A request that names a lease is bound to it, as its callers do. */
  call(request: ClientRequest, options: CallOptions = {}): ReturnType<typeof track> {
    return track(this.pipeline.call(Object(request), 'lease' in request ? { session: 's1', ...options } : options));
  }

  /** Lets time pass, and returns the frames since the last call, each as `<acknowledged> <session>: <ids>`. */
  async sent(afterMs = 0): Promise<string[]> {
    await this.clock.advance(afterMs);
    const frames = this.frames.slice(this.#readCount);
    this.#readCount = this.frames.length;
    return frames.map(
      ([through, session, requests]) => `${through} ${session}: ${requests.map(([id]) => id).join(' ')}`,
    );
  }

  /** Responds with success, unless there is an error. */
  async respond(id: number, error?: ErrorBody | ErrorBody['code']): Promise<void> {
    await this.clock.advance(0);
    const body = typeof error === 'string' ? refusal(error) : error;
    this.pipeline.responses([body === undefined ? [id, 1, { revision: id }] : [id, 0, body]]);
    await this.clock.advance(0);
  }

  async reconnect(): Promise<void> {
    await this.clock.advance(0);
    this.pipeline.disconnected();
    this.pipeline.connected();
    await this.clock.advance(0);
  }
}
