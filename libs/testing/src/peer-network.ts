import type { NodeId } from '@latchkey/raft';
import type { Clock, PeerTransport, PeerTransportHandlers } from '@latchkey/replica';

type Endpoint = { readonly handlers: PeerTransportHandlers; readonly connected: Set<NodeId> };

/** Carries messages between the nodes of a test cluster, whose membership is fixed. */
export class PeerNetwork {
  private readonly endpoints = new Map<NodeId, Endpoint>();
  /** Nodes reach each other if they have the same entry, or none. */
  private readonly sides = new Map<NodeId, symbol>();

  constructor(private readonly clock: Clock) {}

  transport(id: NodeId): PeerTransport {
    const connected = new Set<NodeId>();
    return {
      start: async (handlers) => {
        this.endpoints.set(id, { handlers, connected });
        this.clock.defer(() => this.reconnect());
      },
      send: (to, message) => {
        if (!connected.has(to)) return;
        this.clock.defer(() => {
          if (connected.has(to)) this.endpoints.get(to)?.handlers.onMessage(id, message);
        });
      },
      flush: () => undefined,
      setPeers: () => undefined,
      close: async () => this.remove(id),
    };
  }

  remove(id: NodeId): void {
    this.endpoints.get(id)?.connected.clear();
    this.endpoints.delete(id);
    this.reconnect();
  }

  partition(ids: readonly NodeId[]): void {
    const side = Symbol('side');
    for (const id of ids) this.sides.set(id, side);
    this.reconnect();
  }

  heal(): void {
    this.sides.clear();
    this.reconnect();
  }

  areOnSameSide(one: NodeId, other: NodeId): boolean {
    return this.sides.get(one) === this.sides.get(other);
  }

  private reconnect(): void {
    for (const [id, { handlers, connected }] of this.endpoints) {
      const reachable = [...this.endpoints.keys()].filter((peer) => peer !== id && this.areOnSameSide(id, peer));
      for (const peer of connected) {
        if (reachable.includes(peer)) continue;
        connected.delete(peer);
        handlers.onPeerDown(peer);
      }
      for (const peer of reachable) {
        if (connected.has(peer)) continue;
        connected.add(peer);
        handlers.onPeerUp(peer);
      }
    }
  }
}
