import { LogStoreError } from '@latchkey/replica';
import { StoreConnection } from './store-connection.js';

/** Only a login shows a changed password, or a new setting of the role or the database. */
const MAX_AGE_MS = 15 * 60_000;
/** A firewall may forget a connection that is idle for longer. */
const MAX_IDLE_MS = 90_000;

type Opened = { readonly connection: StoreConnection; readonly atMs: number };

/** Spares periodic checks a login each. Keeps one connection; a call that finds it busy opens another. */
export class KeptConnection {
  private readonly busy = new Set<StoreConnection>();
  private idle: Opened | null = null;
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(
    private readonly url: string,
    private readonly name: string,
  ) {}

  /** `work` must leave no transaction open. @throws LogStoreError unavailable; any error of the client */
  async use<Result>(work: (connection: StoreConnection) => Promise<Result>): Promise<Result> {
    this.assertOpen();
    const opened = this.takeIdle() ?? {
      connection: await StoreConnection.open(this.url, this.name),
      atMs: performance.now(),
    };
    const { connection } = opened;
    this.busy.add(connection);
    try {
      this.assertOpen();
      const result = await work(connection);
      void this.release();
      this.idle = opened;
      this.timer = setTimeout(() => void this.release(), MAX_IDLE_MS).unref();
      return result;
    } catch (error) {
      connection.destroy();
      throw error;
    } finally {
      this.busy.delete(connection);
    }
  }

  /** Ends the idle connection, if there is one. Never rejects. */
  private async release(): Promise<void> {
    await this.takeIdle()?.connection.end();
  }

  /** A call in flight fails. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const connection of this.busy) connection.destroy();
    await this.release();
  }

  private takeIdle(): Opened | null {
    const { idle } = this;
    clearTimeout(this.timer);
    this.idle = null;
    if (idle?.connection.lostReason === null && performance.now() - idle.atMs < MAX_AGE_MS) return idle;
    void idle?.connection.end();
    return null;
  }

  private assertOpen(): void {
    if (this.isClosed) throw new LogStoreError('unavailable', 'the store was closed during the operation');
  }
}
