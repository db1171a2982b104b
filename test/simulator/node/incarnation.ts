import type { NodeAnnouncement } from '@latchkey/contracts';
import type { NodeService } from '@latchkey/node-service';
import type { Term } from '@latchkey/raft';
import type { Replica } from '@latchkey/replica';
import type { ApplyResult, StateReader } from '@latchkey/state-machine';
import type { DiskAccess } from '../disk/disk-access.js';
import type { SimulatedProcess } from '../world/simulated-process.js';

/** A client connection, as its node sees it. */
export interface ConnectedClient {
  announce(announcement: NodeAnnouncement): void;
  /** @param peersLearn whether the client notices at once */
  nodeGone(peersLearn: boolean): void;
}

/** A client connection, as a load balancer or a standby sees it. */
export interface Visitor {
  readonly isClosedByClient: boolean;
  /** Every frame passes through this, in both directions. */
  relay: (pass: () => void) => void;
  /** Null refuses the connection. */
  attach(incarnation: Incarnation | null): void;
  drop(clientLearns: boolean): void;
}

/** One process of a node: the production node service on simulated ports. */
export type Incarnation = {
  readonly incarnationId: number;
  readonly process: SimulatedProcess;
  readonly service: NodeService;
  readonly replica: Replica<ApplyResult>;
  readonly reader: StateReader;
  readonly access: DiskAccess;
  readonly clients: Set<ConnectedClient>;
  /** The term of the latest role change. */
  term: Term | 0;
  isLeader: boolean;
  /** A weighted count of events since the node's status was last checked; see `World.turnEnded`. */
  touchCount: number;
  /** Makes the node report a wrong state hash. */
  hasDiverged: boolean;
  /** It got a signal, and may still be handing its leadership over. */
  isStopping: boolean;
};
