import type { ErrorBody, NodeAnnouncement, RequestFrame, ResponseFrame, WatchFrame } from '@latchkey/contracts';
import type { Credentials } from './credentials.js';

/** Why a connection ended or could not be opened. `error` is set if the node itself gave the reason. */
export type ConnectionEnd = {
  readonly message: string;
  readonly error: ErrorBody | null;
  /** The endpoint was passed over for its silence, but the attempt continues. */
  readonly isPending?: boolean;
};

export interface ConnectionListener {
  opened(): void;
  /** Reports the node's id and its leader: after `opened`, and whenever they change. */
  announced(announcement: NodeAnnouncement): void;
  responses(frame: ResponseFrame): void;
  watch(frame: WatchFrame): void;
  /** Called once, even if the connection could not be opened. Not called after `Connection.close()`. */
  closed(end: ConnectionEnd): void;
}

export interface Connection {
  /**
   * The bytes received so far, including those of an incomplete message, which may take long to arrive. Absent if
   * messages arrive whole.
   */
  readonly receivedBytes?: number;
  /** Until it opens, the step that it is in, such as "waiting for the DNS look-up". */
  readonly progress?: string | undefined;
  /**
   * Set if the connection went to an address that was only remembered, and may belong to another cluster by now.
   * Resolves to whether the endpoint's name still leads there.
   */
  readonly confirmation?: Promise<boolean> | undefined;
  /**
   * Sends a frame. Call it only after `opened`. A frame sent on a connection that has just died is lost, never buffered
   * (FAILURE-MODES 49).
   */
  send(frame: RequestFrame): void;
  /** Whether it has closed. Only a connection with `unref` has it. */
  readonly isOver?: boolean;
  /** Lets the process exit while the connection is open. */
  unref?(): void;
  /** Closes at once. The listener gets no more calls. */
  close(): void;
}

/** Opens connections to nodes. Never reconnects by itself. */
export interface Connector {
  open(endpoint: string, listener: ConnectionListener, credentials?: Credentials): Connection;
}
