import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

export type Side = 'request' | 'reply';

/**
 * A faulty wire between a client and a node. Bytes pass unless told otherwise:
 * `blackhole` keeps connections open and lets nothing through (no FIN, no RST);
 * `cut` ends all connections, whatever is under way on them;
 * `loseReplies` lets requests pass and cuts the connection when the answer comes, by a chance between 0 and 1.
 */
export class TcpProxy implements AsyncDisposable {
  private mode: 'pass' | 'blackhole' | 'closed' = 'pass';
  private loseReply: () => boolean = () => false;
  private readonly sockets = new Set<Socket>();
  private readonly silenced = new WeakSet<Socket>();
  private silentCount = 0;
  private delayReply: (() => Promise<void>) | null = null;
  lostReplies = 0;

  protected constructor(
    private readonly server: Server,
    private targetPort: number,
  ) {
    server.on('connection', (client) => this.join(client));
  }

  static async to(targetPort: number): Promise<TcpProxy> {
    return new TcpProxy(await loopbackServer(), targetPort);
  }

  /** Puts a proxy in front of `url`, and changes its port to the proxy's. */
  static async into(url: URL): Promise<TcpProxy> {
    const proxy = await TcpProxy.to(Number(url.port));
    url.port = String(proxy.port);
    return proxy;
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  /** Sends new connections to another port, as a failover does. Open ones stay. */
  moveTo(targetPort: number): void {
    this.targetPort = targetPort;
  }

  blackhole(): void {
    this.mode = 'blackhole';
  }

  /** As a firewall that has forgotten them. New connections work. */
  silenceOpenConnections(): void {
    for (const socket of this.sockets) this.silenced.add(socket);
  }

  silenceNextConnections(count: number): void {
    this.silentCount = count;
  }

  /** Ends every connection, and every new one until `pass`. */
  close(): void {
    this.mode = 'closed';
    this.cut();
  }

  pass(): void {
    this.mode = 'pass';
    this.loseReply = () => false;
  }

  loseReplies(chance: () => boolean): void {
    this.loseReply = chance;
  }

  /** From now on each reply waits for `delay`, and for the earlier replies of its connection. */
  delayReplies(delay: () => Promise<void>): void {
    this.delayReply = delay;
  }

  cut(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.cut();
    this.server.close();
    await once(this.server, 'close');
  }

  /** Called for each connection. The result says whether bytes pass; if not, the connection is cut. */
  protected filter(): (side: Side, bytes: Buffer) => boolean {
    return (side) => {
      const isLost = side === 'reply' && this.loseReply();
      if (isLost) this.lostReplies += 1;
      return !isLost;
    };
  }

  private join(client: Socket): void {
    if (this.mode === 'closed') return void client.destroy();
    if (this.silentCount-- > 0) this.silenced.add(client);
    const node = connect(this.targetPort, '127.0.0.1');
    const cut = () => {
      client.destroy();
      node.destroy();
    };
    for (const socket of [client, node]) {
      this.sockets.add(socket);
      socket.setNoDelay(true);
      socket.on('error', cut);
      socket.on('close', () => {
        this.sockets.delete(socket);
        cut();
      });
    }
    const passes = this.filter();
    let replied: Promise<unknown> = Promise.resolve();
    const forward = (side: Side, to: Socket) => (bytes: Buffer) => {
      if (this.mode === 'blackhole' || this.silenced.has(client)) return;
      if (!passes(side, bytes)) cut();
      else if (side === 'request' || this.delayReply === null) to.write(bytes);
      else replied = replied.then(this.delayReply).then(() => to.write(bytes));
    };
    client.on('data', forward('request', node));
    node.on('data', forward('reply', client));
  }
}

export async function loopbackServer(): Promise<Server> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return server;
}
