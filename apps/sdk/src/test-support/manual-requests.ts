import type { ClientRequest } from '@latchkey/contracts';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import type { CallOptions, RequestPort } from '../requests/request-port.js';
import { REQUEST_TIMEOUT_MS } from './client-world.js';

export type OpenPromise<Value> = PromiseWithResolvers<Value>;

export const openPromise = <Value = void>(): OpenPromise<Value> => Promise.withResolvers();

type Operation = ClientRequest['op'];
type Sent = OpenPromise<unknown> & {
  readonly id: number;
  readonly request: ClientRequest;
  readonly options: CallOptions | undefined;
  isOpen: boolean;
  isCancelled: boolean;
};

/** Requests that wait until the test responds, so that it can change the world meanwhile. */
export class ManualRequests {
  readonly sent: Sent[] = [];
  readonly port: RequestPort = Object({
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    call: (request: ClientRequest, options?: CallOptions) => this.#add(request, options).promise,
    submit: (request: ClientRequest, options?: CallOptions) => {
      const sent = this.#add(request, options);
      return { id: sent.id, result: sent.promise, cancel: () => (sent.isCancelled = true) };
    },
  });

  /** The operations that have no response yet. */
  get open(): Operation[] {
    return this.sent.filter(({ isOpen }) => isOpen).map(({ request }) => request.op);
  }

  last(op: Operation): Sent {
    const sent = this.sent.findLast(({ request }) => request.op === op);
    if (sent === undefined) throw new Error(`no ${op} was sent`);
    return sent;
  }

  /** Responds to the oldest open request of this operation. An error refuses it. */
  async respond(op: Operation, response: unknown = {}): Promise<void> {
    await microtasksDone();
    const sent = this.sent.find(({ request, isOpen }) => isOpen && request.op === op);
    if (sent === undefined) throw new Error(`no ${op} waits for a response`);
    sent.isOpen = false;
    if (response instanceof Error) sent.reject(response);
    else sent.resolve(response);
    await microtasksDone();
  }

  #add(request: ClientRequest, options?: CallOptions): Sent {
    const id = this.sent.length + 1;
    const sent = { ...openPromise<unknown>(), id, request, options, isOpen: true, isCancelled: false };
    this.sent.push(sent);
    return sent;
  }
}
