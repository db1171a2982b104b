import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ErrorBody, WatchMessage } from '@latchkey/contracts';
import { MAX_WATCH_MESSAGE_BYTES, type SharedMessage, type Watch, type WatchSink } from '@latchkey/node-service';
import type { Clock, Timer } from '@latchkey/replica';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import { collect, isLight, jsonChunks, textOf, type Chunks } from '../../json/json-chunks.js';

/** How often a quiet stream sends a comment, because proxies and clients give up on a silent one. */
const KEEP_ALIVE_INTERVAL_MS = 15_000;
/** How long a client has to read the rest of an ended stream before its connection is cut. */
const MAX_FAREWELL_MS = 15_000;
const WRITE_COST_MS = 0.03;
const WRITTEN_BYTES_PER_MS = 512 * 1024;
const STREAM_HEADERS = {
  'content-type': 'text/event-stream; charset=utf-8',
  'cache-control': 'no-store',
  'x-accel-buffering': 'no',
};

export type EventStreamOptions = {
  readonly clock: Clock;
  readonly response: ServerResponse;
  /** A symbol of its own for each encoding, so that streams with the same one share the text. */
  readonly format: symbol;
  /** The text of a message; '' sends nothing. */
  readonly encode: (message: WatchMessage) => string;
  /** Like `encode`, for a large message. It may be called for one that is then not delivered. */
  readonly encodeInChunks?: (message: WatchMessage) => Chunks;
  /** Called when the watch has ended. Returns true if the stream goes on by other means. */
  readonly onEnded?: (message: Extract<WatchMessage, { readonly type: 'ended' }>) => boolean;
  readonly onWritable: () => void;
  /** What goes before and after a text, for this client alone. */
  readonly stamp?: ((text: string) => readonly [head: string, tail: string]) | undefined;
};

/** One stream of server-sent events as the sink of a watch. */
export class EventStream implements WatchSink {
  /** The timer of the next keep-alive or, once the stream has ended, of the disconnect. */
  private timer: Timer | null = null;
  /** The chunks that are waiting to be written, in order, as the client reads. */
  private pending: Iterator<string | Buffer>[] = [];
  private isFlowing = false;
  private isEnded = false;

  constructor(private readonly options: EventStreamOptions) {
    const { response } = options;
    response.writeHead(200, STREAM_HEADERS);
    response.flushHeaders();
    response.on('drain', () => (this.pending.length > 0 ? this.startFlow() : options.onWritable()));
    // An `error` event without a listener would end the process.
    response.on('error', () => response.destroy());
    response.once('close', () => {
      this.timer?.cancel();
      this.pending = [];
    });
    // A HEAD request wants only the headers, and the next request on the connection waits for this one to end.
    if (response.req.method === 'HEAD') this.end();
    else this.keepAlive();
  }

  get isWritable(): boolean {
    return this.pending.length === 0 && !this.options.response.writableNeedDrain;
  }

  *prepare(message: SharedMessage): Steps {
    const { format, encodeInChunks } = this.options;
    // A larger one is encoded for each client as it reads, and never held whole.
    if (encodeInChunks === undefined || message.byteCount > MAX_WATCH_MESSAGE_BYTES) return;
    yield* message.prepareAs(format, (content) => collect(encodeInChunks(content), (chunk) => Buffer.from(chunk)));
  }

  deliver(_watch: Watch, message: SharedMessage): void {
    const { content } = message;
    const { format, encode, encodeInChunks, onEnded } = this.options;
    if (content.type === 'ended' && onEnded?.(content) === true) return;
    if (content.type !== 'events' || !message.isLarge || encodeInChunks === undefined)
      this.write(message.encodedAs(format, encode));
    else this.writeChunks(message.prepared<readonly Buffer[]>(format) ?? encodeInChunks(content), content.revision);
    if (content.type === 'ended') this.end();
  }

  write(text: string): void {
    if (text === '' || !this.isOpen) return;
    const stamped = this.options.stamp?.(text).join(text) ?? text;
    if (this.pending.length > 0) this.pending.push([stamped].values());
    else this.writeNow(stamped);
  }

  /** Takes a chunk only when the client has read the ones before. @param lastId of the events in them */
  writeChunks(chunks: Iterable<string | Buffer>, lastId: number): void {
    if (!this.isOpen) return;
    const [head = '', tail = ''] = this.options.stamp?.(idText(lastId)) ?? [];
    this.pending.push([head].values(), chunks[Symbol.iterator](), [tail].values());
    this.startFlow();
  }

  endWith(error: ErrorBody): void {
    this.write(eventText({ ...error }, null, 'ended'));
    this.end();
  }

  /**
   * Ends the stream, with a deadline. A client that does not read the rest would otherwise hold it, and the connection,
   * for ever.
   */
  end(): void {
    const { clock, response } = this.options;
    this.timer?.cancel();
    this.timer = clock.setTimer(MAX_FAREWELL_MS, () => response.destroy());
    this.isEnded = true;
    if (this.pending.length === 0) response.end();
  }

  /** `writable` stays true after the end. */
  private get isOpen(): boolean {
    const { response } = this.options;
    return !this.isEnded && !response.writableEnded && !response.destroyed;
  }

  private startFlow(): void {
    if (this.isFlowing) return;
    this.isFlowing = true;
    void schedulerOf(this.options.clock).share(this.flow());
  }

  private *flow(): Steps {
    const { response } = this.options;
    while (this.pending[0] !== undefined && !response.writableNeedDrain) {
      const next = this.pending[0].next();
      if (next.done === true) this.pending.shift();
      else if (next.value.length > 0) this.writeNow(next.value);
      yield;
    }
    this.isFlowing = false;
    if (this.pending.length > 0) return;
    if (this.isEnded) response.end();
    else this.options.onWritable();
  }

  private writeNow(chunk: string | Buffer): void {
    // Node writes to the socket after this turn's callbacks.
    schedulerOf(this.options.clock).charge(WRITE_COST_MS + chunk.length / WRITTEN_BYTES_PER_MS);
    this.options.response.write(chunk);
  }

  private keepAlive(): void {
    this.timer = this.options.clock.setTimer(KEEP_ALIVE_INTERVAL_MS, () => {
      this.write(': alive\n\n');
      this.keepAlive();
    });
  }
}

/** Whether the client accepts nothing but an event stream, as `EventSource` does. */
export const isEventSource = ({ method, url = '', headers }: IncomingMessage): boolean =>
  method === 'GET' && headers.accept === 'text/event-stream' && /^[^?]*\/watch\/?(\?|$)/.test(url);

/** Reports a temporary error inside a stream: `EventSource` reconnects after a stream ends, but never after a status other than 200. */
export function sendReconnect(response: ServerResponse, error: ErrorBody): void {
  response.writeHead(200, STREAM_HEADERS).end(eventText({ ...error }, null, 'ended'));
}

/** An id without data. A browser whose connection breaks resumes from there, and not from the time of its reconnect. */
export const idText = (revision: number): string => `id: ${revision}\n\n`;

/** Encodes one event. Pass `id` only where a client may resume: after the last event of a revision. */
export function* eventChunks(data: object, id: number | null, name?: string): Generator<string, void, void> {
  const text = `${name === undefined ? '' : `event: ${name}\n`}${id === null ? '' : `id: ${id}\n`}data: `;
  // JSON on one line: no value can end the event early. A small event is one chunk.
  if (isLight(data)) return yield `${text}${JSON.stringify(data)}\n\n`;
  yield text;
  yield* jsonChunks(data);
  yield '\n\n';
}

export const eventText = (data: object, id: number | null, name?: string): string =>
  textOf(eventChunks(data, id, name));
