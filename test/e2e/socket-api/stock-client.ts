import { io, type Socket } from 'socket.io-client';
import { expect, onTestFinished } from 'vitest';
import type { ErrorBody } from '@latchkey/contracts';

type Json = Record<string, unknown>;
type Acknowledgement = { readonly ok: boolean; readonly result: Json; readonly error?: ErrorBody };

export const PATIENT = { timeout: 60_000, interval: 10 };
export const LONG_MS = 600_000;

/** An unmodified socket.io-client that records what it receives. It is closed when the test ends. */
export class StockClient {
  private readonly received: (readonly [event: string, payload: Json])[] = [];

  private constructor(readonly socket: Socket) {
    socket.onAny((event: string, payload: Json) => this.received.push([event, payload]));
  }

  /** Rejects with the `connect_error`. */
  static connect(url: string, options: Parameters<typeof io>[1] = {}): Promise<StockClient> {
    const client = new StockClient(io(url, options));
    onTestFinished(() => void client.socket.close());
    return new Promise((resolve, reject) => {
      client.socket.once('connect', () => resolve(client)).once('connect_error', reject);
    });
  }

  async call(event: string, payload: object): Promise<Json> {
    const { ok, result, error }: Acknowledgement = await this.socket.emitWithAck(event, payload);
    if (!ok) throw new Error(`${event}: ${JSON.stringify(error)}`);
    return result;
  }

  /** Undefined if the request succeeds. */
  async errorOf(event: string, ...args: unknown[]): Promise<ErrorBody | undefined> {
    const { error }: Acknowledgement = await this.socket.emitWithAck(event, ...args);
    return error;
  }

  async lease(): Promise<unknown> {
    return (await this.call('lease:grant', { ttlMs: LONG_MS }))['id'];
  }

  events(name: string): Json[] {
    return this.received.filter(([event]) => event === name).map(([, payload]) => payload);
  }

  changes(): unknown[] {
    return this.events('config:changes').flatMap(({ changes }) => changes);
  }

  async expectEvents(name: string, expected: object[]): Promise<void> {
    await expect.poll(() => this.events(name), PATIENT).toMatchObject(expected);
  }

  async expectChanges(expected: object[]): Promise<void> {
    await expect.poll(() => this.changes(), PATIENT).toMatchObject(expected);
  }

  async expectTransport(name: string): Promise<void> {
    await expect.poll(() => this.socket.io.engine.transport.name, PATIENT).toBe(name);
  }
}
