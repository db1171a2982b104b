import { once } from 'node:events';
import { connect, type AddressInfo, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { loopbackServer } from './tcp-proxy.js';

/** A link that loses nothing. A change of its delay or its width also applies to open connections. */
export class SlowProxy implements AsyncDisposable {
  roundTripMs = 0;
  /** For each direction of each connection. */
  bytesPerMs = Infinity;
  private readonly sockets = new Set<Socket>();

  private constructor(private readonly server: Server) {}

  /** Puts a proxy in front of `url`, and changes its port to the proxy's. */
  static async into(url: URL): Promise<SlowProxy> {
    const proxy = new SlowProxy(await loopbackServer());
    const port = Number(url.port);
    proxy.server.on('connection', (client) => {
      const target = connect(port, '127.0.0.1');
      proxy.carry(client, target);
      proxy.carry(target, client);
    });
    url.port = String((proxy.server.address() as AddressInfo).port);
    return proxy;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await once(this.server.close(), 'close');
  }

  private carry(from: Socket, to: Socket): void {
    let last: Promise<unknown> = Promise.resolve();
    const deliver = (arrive: () => void): void => {
      last = Promise.all([last, this.roundTripMs > 0 && sleep(this.roundTripMs / 2)]).then(arrive);
    };
    this.sockets.add(from);
    from.setNoDelay(true).on('error', () => undefined);
    from.on('close', () => deliver(() => to.end()));
    from.on('data', (bytes: Buffer) => {
      deliver(() => to.write(bytes));
      if (this.bytesPerMs === Infinity) return;
      from.pause();
      setTimeout(() => from.resume(), bytes.length / this.bytesPerMs);
    });
  }
}
