import { parseFrame, type NodeAnnouncement, type RequestFrame, type ResponseFrame } from '@latchkey/contracts';
import type { ClientConnection, ClientLink, Principal, SharedMessage } from '@latchkey/node-service';
import type { Connection, ConnectionListener, Connector } from '@latchkey/sdk-core';
import { Bottleneck } from '../network/bottleneck.js';
import type { ConnectedClient, Incarnation, Visitor } from '../node/incarnation.js';
import type { SimulatedNode } from '../node/simulated-node.js';
import type { EventQueue } from '../world/event-queue.js';
import type { Random } from '../world/random.js';
import type { ClientMachine } from './client-machine.js';

export type ClientNetworkRates = {
  /** Default: `ANNOUNCING_SHARE`. */
  readonly announcing?: number;
  /** The probability, per frame, that the connection breaks. */
  readonly loss: number;
  /** The probability that a request frame is delayed, possibly until after its client has timed out. */
  readonly late: number;
  /** A fixed delay in each direction, in place of the small random one. */
  readonly latencyMs?: number;
  /** The time for the look-up and the handshakes, before a new connection reaches its node. */
  readonly connectMs?: number;
  /** The bandwidth of each connection in each direction. Default: unlimited. */
  readonly bytesPerMs?: number;
};

export type ClientNetworkWorld = {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly nodes: readonly SimulatedNode[];
  readonly principal: Principal;
  readonly rates: () => ClientNetworkRates;
};

const LATENCY_MS = { min: 0.2, max: 3 };
const MEAN_LATE_MS = 800;
/** The fraction of broken connections of which neither end is notified. */
const SILENT_SHARE = 0.5;
/**
 * The fraction of connections on which the node announces the real leader. The others announce an unreachable one, so
 * that their clients stay connected to a follower.
 */
const ANNOUNCING_SHARE = 0.5;
const OUT_OF_REACH = 'out of reach';
/** How long a node takes to close a silent connection. */
const SERVER_PING_TIMEOUT_MS = 10_000;
/** Messages are not encoded here; this stands for the size of one watch event. */
const EVENT_BYTES = 200;

/** The network between clients and nodes. Like TCP, it delivers in order until a connection breaks, at any moment. */
export class ClientNetwork {
  constructor(private readonly world: ClientNetworkWorld) {}

  connector(client: string, machine: ClientMachine, principal: Principal = this.world.principal): Connector {
    return {
      open: (endpoint, listener) => {
        const node = this.world.nodes.find(({ id }) => endpointOf(id) === endpoint);
        if (node === undefined) throw new RangeError(`no node at ${endpoint}`);
        return new SimulatedConnection(this.world, { client, machine, listener, node, principal });
      },
    };
  }
}

export const endpointOf = (nodeId: string): string => `http://${nodeId}`;

type Ends = {
  readonly client: string;
  readonly machine: ClientMachine;
  readonly listener: ConnectionListener;
  readonly node: SimulatedNode;
  readonly principal: Principal;
};

class SimulatedConnection implements Connection, ClientLink, ConnectedClient, Visitor {
  /** The simulated wire has no send buffer. */
  readonly unsentBytes = 0;
  /** Grows while a frame is partly across a narrow link. During an upload, that stands for the node's pongs. */
  receivedBytes = 0;
  isClosedByClient = false;
  relay = (pass: () => void): void => pass();
  private incarnation: Incarnation | null = null;
  private server: ClientConnection | null = null;
  /** Nothing gets through any more, in either direction. */
  private isDead = false;
  private readonly isAnnouncing: boolean;
  private readonly bottlenecks = { atNode: new Bottleneck(), atClient: new Bottleneck() };
  private lastArrivalMs = { atNode: 0, atClient: 0 };

  constructor(
    private readonly world: ClientNetworkWorld,
    private readonly ends: Ends,
  ) {
    this.isAnnouncing = world.random.chance(world.rates().announcing ?? ANNOUNCING_SHARE);
    this.arrive('atNode', () => this.reachNode(), world.rates().connectMs);
  }

  send(frame: RequestFrame): void {
    const { random, rates } = this.world;
    const { loss, late } = rates();
    if (!this.ends.machine.isReachable) return this.die();
    // When the connection breaks, the frame is still sent half of the time.
    const isLost = random.chance(loss);
    if (!isLost || random.chance(0.5)) {
      const extraMs = random.chance(late) ? random.exponential(MEAN_LATE_MS) : 0;
      this.arrive('atNode', () => this.relay(() => this.toNode(frame)), extraMs + this.transferMs('atNode', frame));
    }
    if (isLost) this.die();
  }

  /** Frames in flight still reach the node. */
  close(): void {
    this.isClosedByClient = true;
    this.arrive('atNode', () => this.closeAtNode());
  }

  announce([nodeId, leaderId]: NodeAnnouncement): void {
    const told = leaderId === null || this.isAnnouncing ? leaderId : OUT_OF_REACH;
    this.toClient(() => this.ends.listener.announced([nodeId, told]));
  }

  scheduleFlush(flush: () => void): void {
    this.world.queue.schedule(this.world.queue.nowMs, () => this.incarnation?.process.run(flush));
  }

  sizeOf({ content }: SharedMessage): number {
    return EVENT_BYTES * (content.type === 'events' ? content.events.length : 1);
  }

  sendResponses(responses: ResponseFrame): void {
    if (responses.some(([, ok]) => ok === 1)) this.ends.node.responded(this.ends.client, this.incarnation);
    this.toClient(() => this.ends.listener.responses(responses), responses);
  }

  sendWatch(entries: Parameters<ClientLink['sendWatch']>[0]): void {
    this.toClient(() => this.ends.listener.watch(entries.map(([watchId, { content }]) => [watchId, content])));
    this.incarnation?.service.watchHub.writable();
  }

  nodeGone(peersLearn: boolean): void {
    this.server = null;
    if (peersLearn) this.tellClosed('the node has ended');
    else this.isDead = true;
  }

  drop(clientLearns: boolean): void {
    this.closeAtNode();
    this.nodeGone(clientLearns);
  }

  attach(incarnation: Incarnation | null): void {
    const { node } = this.ends;
    if (incarnation === null || !this.ends.machine.isReachable) return this.tellClosed('connection refused');
    incarnation.process.run(() => {
      if (this.isClosedByClient) return;
      this.incarnation = incarnation;
      this.toClient(() => this.ends.listener.opened());
      this.server = incarnation.service.connect(this, this.ends.principal);
      incarnation.clients.add(this);
      const { service } = incarnation;
      this.announce([node.id, service.early.reader === null ? service.node.servingLeaderId : node.id]);
    });
  }

  private reachNode(): void {
    const { node } = this.ends;
    if (node.balancer === null) this.attach(node.anyIncarnation(this.world.random));
    else node.balancer(this);
  }

  private toNode(frame: RequestFrame): void {
    const { incarnation } = this;
    if (this.isDead || incarnation === null) return;
    if (!incarnation.process.isAlive) return this.tellClosed('reset by the node');
    const parsed = parseFrame(frame);
    if (typeof parsed === 'string') throw new TypeError(`the SDK sent a malformed frame: ${parsed}`);
    incarnation.process.run(() => this.server?.receive(parsed));
  }

  private toClient(deliver: () => void, frame?: ResponseFrame): void {
    const { random, rates } = this.world;
    if (this.isDead || this.incarnation?.process.isAlive !== true) return;
    if (!this.ends.machine.isReachable || random.chance(rates().loss)) return this.die();
    this.relay(() => this.arrive('atClient', () => this.atClient(deliver), this.transferMs('atClient', frame)));
  }

  private atClient(deliver: () => void): void {
    this.ends.machine.process.run(() => {
      if (!this.isClosedByClient) deliver();
    });
  }

  private die(): void {
    if (this.isDead) return;
    this.isDead = true;
    const { random, queue } = this.world;
    const isSilent = random.chance(SILENT_SHARE);
    queue.schedule(queue.nowMs + (isSilent ? SERVER_PING_TIMEOUT_MS : this.latencyMs()), () => this.closeAtNode());
    if (!isSilent) this.tellClosed('connection reset');
  }

  private tellClosed(message: string): void {
    this.isDead = true;
    this.arrive('atClient', () =>
      this.atClient(() => {
        this.isClosedByClient = true;
        this.ends.listener.closed({ message, error: null });
      }),
    );
  }

  private closeAtNode(): void {
    const { incarnation, server } = this;
    if (server === null || incarnation === null) return;
    incarnation.process.run(() => {
      this.server = null;
      incarnation.clients.delete(this);
      server.close();
    });
  }

  /** Schedules a delivery, preserving the order of sending in each direction. */
  private arrive(where: 'atNode' | 'atClient', run: () => void, extraMs = 0): void {
    const { queue } = this.world;
    const arrivalMs = Math.max(queue.nowMs + this.latencyMs() + extraMs, this.lastArrivalMs[where]);
    this.lastArrivalMs[where] = arrivalMs;
    queue.schedule(arrivalMs, run);
  }

  private transferMs(where: 'atNode' | 'atClient', frame: unknown): number {
    const { queue, rates } = this.world;
    const { bytesPerMs } = rates();
    if (bytesPerMs === undefined) return 0;
    return this.bottlenecks[where].pass(queue, frame, bytesPerMs, () => (this.receivedBytes += 1)) - queue.nowMs;
  }

  private latencyMs(): number {
    return this.world.rates().latencyMs ?? this.world.random.between(LATENCY_MS.min, LATENCY_MS.max);
  }
}
