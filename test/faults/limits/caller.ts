import type { ErrorBody } from '@latchkey/contracts';
import { io, type Socket } from 'socket.io-client';
import { WireClient } from './wire-client.js';

type HttpOptions = { readonly status?: number; readonly headers?: Readonly<Record<string, string>> };

/** Calls one node on every front, and records which operations were used. */
export class Caller implements Disposable {
  readonly used = new Set<string>();
  /** Sent with later requests and connections. */
  token: string | undefined;
  private readonly connections: { close(): unknown }[] = [];
  private readonly ending = new AbortController();

  constructor(readonly url: string) {}

  /**
   * `http('GET /v1/kv/{a/b}?revision=1')`: braces mark the route's parameters. A string is sent as it is, anything else as JSON.
   * @throws Error if the status is not the expected one, by default 2xx
   */
  async http<Body = unknown>(line: string, body?: unknown, options: HttpOptions = {}): Promise<Body> {
    const response = await this.open(line, body, options);
    const text = await response.text();
    return (response.headers.get('content-type')?.includes('/json') === true ? JSON.parse(text) : text) as Body;
  }

  /** As `http`, but leaves the body unread, for event streams and downloads. */
  async open(line: string, body?: unknown, { status, headers }: HttpOptions = {}): Promise<Response> {
    this.used.add(line.replaceAll(/\{.*?\}/g, '{}').replace(/\?.*/, ''));
    const [method = '', path = ''] = line.replaceAll(/[{}]/g, '').split(' ');
    const response = await fetch(this.url + path, {
      method,
      headers: { ...(this.token === undefined ? {} : { authorization: `Bearer ${this.token}` }), ...headers },
      body: typeof body === 'string' ? body : (JSON.stringify(body) ?? null),
      // One of its own, because `fetch` warns of a signal with many listeners.
      signal: AbortSignal.any([this.ending.signal]),
    });
    if (status === undefined ? response.ok : response.status === status) return response;
    throw new Error(`${line.slice(0, 100)}: ${response.status} ${(await response.text()).slice(0, 300)}`);
  }

  /** A new connection of the SDK's wire. */
  async wire(url: string = this.url): Promise<WireClient> {
    const client = new WireClient(url, this.token, this.used);
    this.connections.push(client);
    await client.opened;
    return client;
  }

  /** A new connection of the Socket.IO API. */
  socket(transport: 'websocket' | 'polling' = 'websocket'): Promise<Socket> {
    const auth = this.token === undefined ? {} : { token: this.token };
    const socket = io(this.url, { auth, transports: [transport], reconnection: false, forceNew: true });
    this.connections.push(socket);
    return new Promise((resolve, reject) => {
      socket.once('connect', () => resolve(socket)).once('connect_error', reject);
    });
  }

  /** @throws Error unless the outcome is `expected`: `ok` or an error code */
  async emit<Result = unknown>(socket: Socket, event: string, payload: unknown, expected = 'ok'): Promise<Result> {
    this.used.add(event);
    const response = (await socket.emitWithAck(event, payload)) as { readonly error?: ErrorBody };
    if ((response.error?.code ?? 'ok') === expected) return response as Result;
    throw new Error(`${event}: ${JSON.stringify(response).slice(0, 300)}`);
  }

  [Symbol.dispose](): void {
    this.ending.abort();
    for (const connection of this.connections) connection.close();
  }
}
