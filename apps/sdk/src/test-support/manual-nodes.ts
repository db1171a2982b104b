import type { ClientRequest, ErrorBody, RequestFrame } from '@latchkey/contracts';
import type { Clock } from '../ports/clock.js';
import type { Connection, ConnectionListener, Connector } from '../ports/connector.js';
import type { Credentials } from '../ports/credentials.js';
import { refusal } from './fake-store.js';

type Received = {
  readonly id: number;
  readonly request: ClientRequest;
  readonly atMs: number;
  readonly link: Link;
};

type Link = {
  readonly endpoint: string;
  readonly credentials: Credentials | undefined;
  readonly listener: ConnectionListener;
  isOpen: boolean;
};

/** Nodes that respond only when the test says so. */
export class ManualNodes implements Connector {
  readonly links: Link[] = [];
  readonly frames: RequestFrame[] = [];
  readonly received: Received[] = [];
  /** The history that each endpoint announces. */
  readonly histories = new Map<string, string>();
  connectMs = 0;

  constructor(private readonly clock: Clock) {}

  get openEndpoints(): string[] {
    return this.links.filter(({ isOpen }) => isOpen).map(({ endpoint }) => endpoint);
  }

  open(endpoint: string, listener: ConnectionListener, credentials?: Credentials): Connection {
    const link = { endpoint, credentials, listener, isOpen: true };
    this.links.push(link);
    const opening = this.clock.setTimer(this.connectMs, () => {
      listener.opened();
      const history = this.histories.get(endpoint);
      if (history !== undefined) listener.announced([endpoint, endpoint, history]);
    });
    return {
      send: (frame) => {
        this.frames.push(frame);
        for (const [id, request] of frame[2]) this.received.push({ id, request, atMs: this.clock.nowMs(), link });
      },
      close: () => {
        opening.cancel();
        link.isOpen = false;
      },
    };
  }

  /** Responds to the request at this position of `received`, with success unless there is a code. */
  respond(position: number, code?: ErrorBody['code']): void {
    const received = this.received.at(position);
    if (received?.link.isOpen !== true) throw new Error(`request ${position} cannot get a response`);
    const { id, link } = received;
    link.listener.responses([code === undefined ? [id, 1, {}] : [id, 0, refusal(code)]]);
  }

  /** Ends the newest connection. */
  cut(): void {
    const link = this.links.at(-1);
    link?.listener.closed({ message: 'reset', error: null });
  }
}
