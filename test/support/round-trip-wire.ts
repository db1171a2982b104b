import { once } from 'node:events';
import { connect, type AddressInfo, type Server, type Socket } from 'node:net';
import { loopbackServer } from './tcp-proxy.js';

/** `sent` is all that the process has sent on it, as text. */
type Connection = { sent: string };
/** `request` is null for a response. */
type Step = { readonly connection: Connection; readonly request: string | null };

/** A proxy that counts the sequential round trips of one process to a server. */
export class RoundTripWire implements AsyncDisposable {
  /** Holds each response back, so that requests which do not wait for each other overlap. */
  delayMs = 0;
  private readonly steps: Step[] = [];
  private readonly sockets = new Set<Socket>();

  private constructor(
    private readonly server: Server,
    private readonly target: URL,
  ) {
    server.on('connection', (client) => this.join(client));
  }

  static async to(url: string): Promise<RoundTripWire> {
    return new RoundTripWire(await loopbackServer(), new URL(url));
  }

  get url(): string {
    // Asking a server for the TLS that it lacks would add round trips.
    const { port } = this.server.address() as AddressInfo;
    return Object.assign(new URL(this.target), { port, search: 'sslmode=disable' }).href;
  }

  /**
   * Returns the requests of each round trip since the last call. A request counts as waiting for every response that
   * the process had by then, and a new connection takes one round trip.
   * @param counted selects connections by what was sent on them
   */
  takeRoundTrips(counted: RegExp = /^/): string[] {
    const trips: string[] = [];
    const pending = new Map<Connection, number>();
    let completed = 0;
    for (const { connection, request } of this.steps.splice(0)) {
      if (!counted.test(connection.sent)) continue;
      if (request === null) completed = Math.max(completed, pending.get(connection) ?? 0);
      else {
        trips[completed] = (trips[completed] ?? '') + request;
        pending.set(connection, completed + 1);
      }
    }
    return trips;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await once(this.server.close(), 'close');
  }

  private join(client: Socket): void {
    const server = connect(Number(this.target.port), '127.0.0.1');
    const connection: Connection = { sent: '' };
    const request = (text: string): void => {
      connection.sent += text;
      this.steps.push({ connection, request: text });
    };
    const respond = (deliver: () => void): void => {
      setTimeout(() => {
        this.steps.push({ connection, request: null });
        deliver();
      }, this.delayMs);
    };
    for (const socket of [client, server])
      this.sockets.add(socket.setNoDelay(true).on('error', () => socket.destroy()));
    client.on('close', () => server.end());
    server.on('close', () => respond(() => client.destroy()));
    server.on('data', (bytes) => respond(() => client.write(bytes)));
    // As on a network, the end of a connection is confirmed by the server.
    client.allowHalfOpen = true;
    client.on('end', () => server.end());
    request('(connect)');
    respond(() =>
      client.on('data', (bytes) => {
        request(bytes.toString('latin1').replaceAll(/[^!-~]+/g, ' '));
        server.write(bytes);
      }),
    );
  }
}
