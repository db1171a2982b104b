import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ErrorBody, WatchMessage } from '@latchkey/contracts';
import type { SharedMessage, Watch, WatchSink } from '@latchkey/node-service';
import type { Clock, Timer } from '@latchkey/replica';

/** Proxies and clients give up on a stream that says nothing. */
const KEEP_ALIVE_INTERVAL_MS = 15_000;
/** A client has so long to read the rest of a stream that has ended; then its connection is cut. */
const MAX_FAREWELL_MS = 15_000;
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
  /** The watch is over; true when the stream goes on by other means. */
  readonly onEnded: (message: Extract<WatchMessage, { readonly type: 'ended' }>) => boolean;
  readonly onWritable: () => void;
  /** Rewrites each text for this client alone. */
  readonly stamp?: ((text: string) => string) | undefined;
};

/** One stream of server-sent events as the sink of a watch. */
export class EventStream implements WatchSink {
  /** Of the next sign of life; of the cut, once the stream has ended. */
  private timer: Timer | null = null;

  constructor(private readonly options: EventStreamOptions) {
    const { response } = options;
    response.writeHead(200, STREAM_HEADERS);
    response.flushHeaders();
    response.on('drain', options.onWritable);
    // An `error` event without a listener would end the process.
    response.on('error', () => response.destroy());
    response.once('close', () => this.timer?.cancel());
    // The headers are all that was asked for; the next request on the connection waits for the end.
    if (response.req.method === 'HEAD') this.end();
    else this.keepAlive();
  }

  get isWritable(): boolean {
    return !this.options.response.writableNeedDrain;
  }

  deliver(_watch: Watch, message: SharedMessage): void {
    const { content } = message;
    if (content.type === 'ended' && this.options.onEnded(content)) return;
    this.write(message.encodedAs(this.options.format, this.options.encode));
    if (content.type === 'ended') this.end();
  }

  write(text: string): void {
    const { response, stamp } = this.options;
    // `writable` stays true after the end.
    if (text !== '' && !response.writableEnded && !response.destroyed) response.write(stamp?.(text) ?? text);
  }

  endWith(error: ErrorBody): void {
    this.write(eventText({ ...error }, null, 'ended'));
    this.end();
  }

  /** Says nothing more. Who does not read the rest would otherwise keep it, and the connection, for ever. */
  end(): void {
    const { clock, response } = this.options;
    this.timer?.cancel();
    this.timer = clock.setTimer(MAX_FAREWELL_MS, () => response.destroy());
    response.end();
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

/** An id without data: a browser whose connection breaks goes on from there, and not from when it is back. */
export const idText = (revision: number): string => `id: ${revision}\n\n`;

/** `id` only where a client may resume: after the last event of a revision. */
export function eventText(data: Readonly<Record<string, unknown>>, id: number | null, name?: string): string {
  const head = `${name === undefined ? '' : `event: ${name}\n`}${id === null ? '' : `id: ${id}\n`}`;
  // JSON on one line: no value can end the event early.
  return `${head}data: ${JSON.stringify(data)}\n\n`;
}
