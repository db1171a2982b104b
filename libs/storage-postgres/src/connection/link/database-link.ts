// The rule for every wait on the database: a limit counts silence, so what makes progress finishes. Like
// pg-internals.ts, this relies on undocumented parts of node-postgres, and its test fails if they change.
import type { Socket } from 'node:net';
import { narrowLinkMs } from '@latchkey/bytes';
import { Client, type ClientConfig } from 'pg';
import { addressesOf, connectToAny } from './open-socket.js';
import { connectionOf, type SilenceLimit } from '../pg-internals.js';
import { LOGIN_MARK } from '../pooler/session-names.js';
import { noteStep, SilenceError, startWait, type Step } from './slow-steps.js';

/** For each step of a new connection. The look-up has the resolver's limits. */
export const CONNECT_TIMEOUT_MS = 10_000;
/** For a statement on a server that cannot report its own timeout: hung, stopped or unreachable. */
export const ANSWER_TIMEOUT_MS = 20_000;
/** The kernel hides the progress of an upload, so a statement gets the time that its bytes take on this share of a narrow link. */
const UPLOAD_SHARE = 1 / 4;
const KEEPALIVE_DELAY_MS = 30_000;

export type LinkConfig = ClientConfig & { readonly Client?: typeof Client };

/** The socket of one client, and what it waits for. Too long a silence destroys it with a `SilenceError`. */
export class DatabaseLink {
  step: Step = 'lookup';
  /** The time that the login took, which is at least one round trip. */
  loginMs = 0;
  private readonly ending = new AbortController();
  private client: Client | null = null;
  private socket: Socket | null = null;
  private timer: NodeJS.Timeout | null = null;
  private limitMs = 0;
  private sentBytesBefore = 0;
  private stepMs = startWait();

  constructor(private readonly url: string) {}

  get receivedBytes(): number {
    return this.socket?.bytesRead ?? 0;
  }

  /** Returns the configuration of a pool or a client that connects via this link. */
  configure({
    Client: Base = Client,
    query_timeout: own,
    ...config
  }: LinkConfig): LinkConfig & { Client: typeof Client } {
    const attach = (client: Client): void => this.attach(client, Number(own) || ANSWER_TIMEOUT_MS);
    class LinkedClient extends Base {
      constructor(options?: string | ClientConfig) {
        super(options);
        attach(this);
      }
    }
    return { ...config, keepAlive: true, keepAliveInitialDelayMillis: KEEPALIVE_DELAY_MS, Client: LinkedClient };
  }

  /** Fails whatever waits on the link. The server may still complete a statement. */
  destroy(error?: Error): void {
    this.stopTimer();
    this.ending.abort(error);
    if (this.client !== null) connectionOf(this.client).stream.destroy(this.socket === null ? undefined : error);
  }

  private attach(client: Client, defaultLimitMs: number): void {
    this.client = client;
    const connection = connectionOf(client);
    // The library's types leave these out.
    const wire = connection as typeof connection & { connect(...to: unknown[]): void; startup(values: object): void };
    const [connect, startup] = [wire.connect.bind(wire), wire.startup.bind(wire)];
    const query: (...all: never[]) => unknown = client.query.bind(client);
    wire.startup = (values) => startup({ ...values, [LOGIN_MARK.name]: LOGIN_MARK.value });
    wire.connect = (...to) =>
      void this.open(client, () => connect(...to)).catch((error: unknown) => {
        connection.emit('error', error);
        connection.emit('end');
      });
    Object.assign(client, {
      query: (...all: never[]): unknown => {
        this.expectResponse((all[0] as SilenceLimit | undefined)?.silenceLimitMs ?? defaultLimitMs);
        return query(...all);
      },
    });
    connection.once('connect', () => (client.ssl ? this.enter('tls') : this.beginLogin(client)));
    connection.once('sslconnect', () => connection.stream.once('secureConnect', () => this.beginLogin(client)));
    connection.once('readyForQuery', () => {
      this.loginMs = this.stepMs();
      this.enter('firstStatement');
      this.stopTimer();
    });
    connection.once('end', () => this.stopTimer());
    client.on('drain', () => this.stopTimer());
  }

  private async open(client: Client, connect: () => void): Promise<void> {
    const { host, port } = client;
    const connection = connectionOf(client);
    const isPath = host.startsWith('/');
    const addresses = isPath ? [] : await addressesOf(host);
    this.enter('connection');
    if (!isPath) {
      const socket = await connectToAny(addresses, port, this.ending.signal);
      // The library expects to connect its stream itself.
      const stream = Object.assign(socket, { connect: () => process.nextTick(() => socket.emit('connect')) });
      Object.assign(connection, { stream });
    }
    this.socket = connection.stream as Socket;
    connect();
  }

  private beginLogin(client: Client): void {
    this.enter('login');
    connectionOf(client).stream.on('data', () => this.timer?.refresh());
  }

  private enter(step: Step): void {
    noteStep(this.url, this.step, this.stepMs());
    this.step = step;
    this.stepMs = startWait();
    this.stopTimer();
    this.expectResponse(CONNECT_TIMEOUT_MS);
  }

  /** Of several statements in flight, the most patient one sets the limit. */
  private expectResponse(limitMs: number): void {
    if (this.timer === null) this.sentBytesBefore = this.socket?.bytesWritten ?? 0;
    else if (limitMs <= this.limitMs) return;
    this.limitMs = limitMs;
    this.stopTimer();
    this.timer = setTimeout(() => this.doubt(), limitMs).unref();
  }

  private doubt(): void {
    const { receivedBytes, limitMs } = this;
    const uploadMs = narrowLinkMs((this.socket?.bytesWritten ?? 0) - this.sentBytesBefore) / UPLOAD_SHARE;
    const decide = (): void => {
      if (this.timer !== timer) return;
      this.stopTimer();
      if (this.receivedBytes === receivedBytes) this.destroy(new SilenceError(this.step, limitMs));
      else this.expectResponse(limitMs);
    };
    // A thread that was blocked runs its timers before it reads the response that waits for it.
    const timer = (this.timer = setTimeout(() => setImmediate(decide), uploadMs).unref());
  }

  private stopTimer(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
  }
}
