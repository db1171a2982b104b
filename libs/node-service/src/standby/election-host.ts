import type { Clock, Contact, ProcessEntry, Roster } from '@latchkey/replica';
import type { NodeFacts } from './node-facts.js';
import type { PartLogger } from '../ports/loggers.js';
import type { RandomSource } from '../ports/random.js';

/** A standby is as ready as the process that it reaches, unless its `Stance` says otherwise. */
export type Readiness = 'ofTarget' | 'offered' | { readonly problem: string };

/** Where a process sends its clients. */
export type Route =
  | { readonly type: 'serve' }
  | { readonly type: 'forward'; readonly target: Contact; readonly readiness: Readiness }
  /** A takeover is in progress. */
  | { readonly type: 'hold' }
  | {
      readonly type: 'refuse';
      readonly reason: string;
      readonly hasNode: boolean;
      /** The database may only be slow, so the node's clients stay until a standby's link ends. */
      readonly keepsClients?: boolean;
    };

/** A node that is built ahead of a takeover. It runs at most once. */
export interface CandidateNode {
  /** Loads the store, which has been claimed under the candidate's id. */
  start(): Promise<void>;
  /** See `factsOf`. */
  facts(): NodeFacts | null;
  /** Drops its clients and closes the store, but keeps the state until `stop`. Never rejects. */
  retire(): Promise<void>;
  /** In place of this node, which could not load the store, the retired `former` answers reads. See `Rescue`. */
  rescue(former: this, confirm: () => Promise<boolean>): void;
  /** May be called at any time. Never rejects. */
  stop(): Promise<void>;
}

/** What an `Election` needs from its process. */
export interface ElectionHost {
  /** @param onFailed call it when the started node has failed */
  createNode(id: string, onFailed: (error: unknown) => void): CandidateNode;
  /** Called after each heartbeat, whether or not the route has changed. */
  route(route: Route): void;
  /** Whether the link to the target of the last `forward` is up. */
  reachesTarget(): boolean;
  /** Has each linked standby call `ownerLeaves`. The roster tells them too, but later. */
  announceLeave?(): void;
  /** Tries to open a link to another process, and closes it again. Never rejects. Default: every link works both ways. */
  canReach?(contact: Contact): Promise<boolean>;
  /** Whether a client waits at this process for the active one, or has just given up. */
  hasWaitingClients(): boolean;
  /** Waiting cannot cure this error, so the process should exit. */
  fail(error: unknown): void;
}

export type ElectionParts = {
  readonly self: Pick<ProcessEntry, 'name' | 'contact' | 'build'>;
  readonly roster: Roster;
  readonly host: ElectionHost;
  readonly clock: Clock;
  readonly random: Pick<RandomSource, 'uuid'>;
  readonly logger: PartLogger;
};
