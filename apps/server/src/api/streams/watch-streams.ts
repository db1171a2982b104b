import type { ServerResponse } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import { MAX_KEY_BYTES, type WatchRequest } from '@latchkey/contracts';
import { WatchHub, WatchOpener, WireError, wireError, type Principal, type WatchSink } from '@latchkey/node-service';
import type { Clock } from '@latchkey/replica';
import { CLOCK } from '../../injection-tokens.js';
import { EventStream, type EventStreamOptions } from './event-stream.js';
import { OpenStreams } from './open-streams.js';
import type { ResumePoint } from './resume-point.js';

const NO_ID = 0;

type PreparedWatch = Exclude<Awaited<ReturnType<WatchOpener['prepare']>>, { readonly error: unknown }>;
type StreamOptions = Omit<EventStreamOptions, 'clock' | 'response' | 'onWritable'>;

/** Connects watches to streams of server-sent events. A route calls `prepare` or `resume`, then `open`, then `subscribe`. */
@Injectable()
export class WatchStreams {
  constructor(
    @Inject(WatchOpener) private readonly opener: WatchOpener,
    @Inject(WatchHub) private readonly hub: WatchHub,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(OpenStreams) private readonly streams: OpenStreams,
  ) {}

  /** Call it when a sink that was not writable is writable again. */
  readonly onWritable = (): void => this.hub.writable();

  /** Authorizes a watch, and waits until this node has applied all that was acknowledged. @throws WireError */
  async prepare(request: WatchRequest, principal: Principal): Promise<PreparedWatch> {
    const prepared = await this.opener.prepare(request, principal);
    if ('error' in prepared) throw new WireError(prepared.error);
    return prepared;
  }

  /**
   * Like `prepare`, for a client that may have seen events before. Also tells whether they were of this history.
   * @throws WireError
   */
  async resume(
    request: WatchRequest,
    { fromRevision, seen }: ResumePoint,
    principal: Principal,
  ): Promise<{ readonly prepared: PreparedWatch; readonly isSameHistory: boolean }> {
    const isSameHistory = await this.opener.continues(seen);
    const prepared = await this.prepare(fromRevision === undefined ? request : { ...request, fromRevision }, principal);
    return { prepared, isSameHistory };
  }

  /**
   * Sends the headers.
   * @returns null if the client left while the leader was asked: nothing would end its watch any more
   * @throws WireError if the node is at its limit of streams
   */
  open(response: ServerResponse, options: StreamOptions): EventStream | null {
    if (response.destroyed) return null;
    this.streams.checkRoom();
    const stream = new EventStream({ ...options, clock: this.clock, response, onWritable: this.onWritable });
    this.streams.add(stream, response);
    return stream;
  }

  /** Delivers the messages of watches until the response closes. */
  subscribe(response: ServerResponse, sink: WatchSink, ...prepared: readonly PreparedWatch[]): void {
    const watches = prepared.map((each) => each.open(NO_ID, sink));
    response.once('close', () => {
      for (const watch of watches) this.opener.close(watch);
    });
  }
}

/**
 * Checks the size of a watch's prefix. The query's own validation counts characters, and does not know the namespace.
 * @throws WireError
 */
export function watchedRange(prefix: string): { readonly prefix: string } {
  if (Buffer.byteLength(prefix) <= MAX_KEY_BYTES) return { prefix };
  const message = `prefix: must not be longer than ${MAX_KEY_BYTES} bytes in UTF-8, including any config/<namespace>/`;
  throw wireError('INVALID_ARGUMENT', message, { field: 'prefix' });
}
