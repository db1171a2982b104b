import { loopbackServer, TcpProxy, type Side } from './tcp-proxy.js';

type Traffic = Record<'readBytes' | 'sentBytes' | 'logins', number>;

/** Counts what passes between a database and its clients. */
export class TrafficMeter extends TcpProxy {
  /** The database's URL, with the meter's port. */
  databaseUrl = '';
  private traffic: Traffic = { readBytes: 0, sentBytes: 0, logins: 0 };

  static async before(databaseUrl: string): Promise<TrafficMeter> {
    const url = new URL(databaseUrl);
    const meter = new TrafficMeter(await loopbackServer(), Number(url.port));
    // An attempt at TLS that the server declines is a connection, but no login.
    if (!url.searchParams.has('sslmode')) url.searchParams.set('sslmode', 'disable');
    meter.databaseUrl = Object.assign(url, { port: String(meter.port) }).href;
    return meter;
  }

  async during(work: () => Promise<unknown>): Promise<Traffic> {
    this.traffic = { readBytes: 0, sentBytes: 0, logins: 0 };
    await work();
    return { ...this.traffic };
  }

  protected override filter(): (side: Side, bytes: Buffer) => boolean {
    this.traffic.logins += 1;
    return (side, bytes) => {
      this.traffic[side === 'reply' ? 'readBytes' : 'sentBytes'] += bytes.length;
      return true;
    };
  }
}
