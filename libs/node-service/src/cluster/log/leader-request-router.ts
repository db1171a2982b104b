import type { NodeId } from '@latchkey/raft';

/** The kinds of request that only the leader can handle. The tag is the first byte of such a request between nodes. */
const HANDLER_TAGS = { leases: 1, administration: 2, activity: 5, rollouts: 6 } as const;

export type HandlerName = keyof typeof HANDLER_TAGS;

/** Responds to a request while this node leads. A rejection must mean that nothing was done. */
export type LeaderRequestHandler = (from: NodeId, request: Uint8Array) => Promise<Uint8Array>;

/** Finds the handler that a request to the leader is for. */
export class LeaderRequestRouter {
  private readonly handlers = new Map<number, LeaderRequestHandler>();

  serve(name: HandlerName, handler: LeaderRequestHandler): void {
    this.handlers.set(HANDLER_TAGS[name], handler);
  }

  /** Passes a request to its handler. Rejects with an Error if there is none. */
  async answer(from: NodeId, body: Uint8Array): Promise<Uint8Array> {
    const handler = this.handlers.get(body[0] ?? 0);
    if (handler === undefined) throw new Error('no handler for this leader request type');
    return handler(from, body.subarray(1));
  }
}

/** Encodes a request for the leader by prefixing its handler's tag. */
export function addressedTo(name: HandlerName, request: Uint8Array): Uint8Array {
  const body = new Uint8Array(request.byteLength + 1);
  body[0] = HANDLER_TAGS[name];
  body.set(request, 1);
  return body;
}
