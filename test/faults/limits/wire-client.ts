import type { ClientRequest, ClientResult, ErrorBody, OperationName, ResultOf, WatchFrame } from '@latchkey/contracts';
import { createSocketConnector } from '../../../apps/sdk/src/node/socket-connector.js';
import type { Connection } from '../../../apps/sdk/src/ports/connector.js';

export class WireRefusal extends Error {
  constructor(readonly body: ErrorBody) {
    super(`${body.code}: ${body.message}`);
  }
}

/** The SDK's wire without the SDK, which would split, retry and pace what a case wants to send at once. */
export class WireClient {
  onWatch: (frame: WatchFrame) => void = () => undefined;
  /** The lease that identifies this client's writes. */
  session: string | null = null;
  lastId = 0;
  readonly opened: Promise<void>;
  private closing: Error | null = null;
  private readonly connection: Connection;
  private readonly pending = new Map<number, { resolve(result: ClientResult): void; reject(error: Error): void }>();

  constructor(
    url: string,
    token: string | undefined,
    private readonly used: Set<string>,
  ) {
    let opening = { resolve: (): void => undefined, reject: (_error: Error): void => undefined };
    this.opened = new Promise((resolve, reject) => (opening = { resolve, reject }));
    this.connection = createSocketConnector().open(
      url,
      {
        opened: () => opening.resolve(),
        announced: () => undefined,
        watch: (frame) => this.onWatch(frame),
        responses: (frame) => {
          for (const [id, ok, body] of frame) {
            if (ok === 1) this.pending.get(id)?.resolve(body);
            else this.pending.get(id)?.reject(new WireRefusal(body));
            this.pending.delete(id);
          }
        },
        closed: ({ message }) => {
          this.closing = new Error(`closed: ${message}`);
          for (const each of [opening, ...this.pending.values()]) each.reject(this.closing);
        },
      },
      token === undefined ? {} : { token },
    );
  }

  /** @throws WireRefusal */
  async ask<Name extends OperationName>(request: ClientRequest & { readonly op: Name }): Promise<ResultOf<Name>> {
    return (await this.frame([request])[0]) as ResultOf<Name>;
  }

  /** Sends the requests in one frame. */
  frame(requests: readonly ClientRequest[]): Promise<ClientResult>[] {
    const { closing } = this;
    if (closing !== null) return requests.map(() => Promise.reject(closing));
    const acknowledgedThrough = (this.pending.keys().next().value ?? this.lastId + 1) - 1;
    const numbered = requests.map((request) => [(this.lastId += 1), request] as const);
    for (const { op } of requests) this.used.add(op);
    this.connection.send([acknowledgedThrough, this.session, numbered]);
    return numbered.map(([id]) => new Promise((resolve, reject) => this.pending.set(id, { resolve, reject })));
  }

  /** Sends any number of requests, one frame at a time; for preparing data. */
  async askMany(count: number, requestOf: (index: number) => ClientRequest, perFrame: number = 1_000): Promise<void> {
    for (let from = 0; from < count; from += perFrame) {
      const length = Math.min(perFrame, count - from);
      await Promise.all(this.frame(Array.from({ length }, (_, index) => requestOf(from + index))));
    }
  }

  close(): void {
    this.connection.close();
  }
}
