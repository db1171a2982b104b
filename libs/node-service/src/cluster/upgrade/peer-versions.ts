import type { NodeId } from '@latchkey/raft';
import type { Clock, PeerAddress, PeerMessage, PeerTransport, PeerTransportHandlers, Timer } from '@latchkey/replica';
import { Listeners } from '../../runtime/listeners.js';

/** Lets peers compare an encryption key without revealing it. */
export type KeyCheck = { readonly id: string; readonly check: string };

/** What a node tells its peers about its build. */
export type BuildVersion = {
  readonly version: string;
  /** The highest cluster version that the node supports and its settings allow. */
  readonly maxClusterVersion: number;
  /** The highest that the build supports, whatever its settings say. Latchkey 1.0 does not announce it. */
  readonly supportedClusterVersion?: number;
  /** Its encryption keys, the active one first. Absent if it has none. */
  readonly keys?: readonly KeyCheck[];
};

/** JSON between peers, outside Raft. Receivers ignore unknown fields, which a newer build may add. */
type Notice = Readonly<Record<string, unknown>>;

/**
 * Announcements travel as responses to a leader request with this id, which no request ever has, so that every
 * transport can carry them.
 */
const ANNOUNCEMENT_ID = 0;
/** A transport may drop messages, so a silent peer is asked again. */
const REPEAT_MS = 250;

/** Wraps a transport to exchange build versions with every connected peer. */
export class PeerVersions implements PeerTransport {
  /** Connected peers; null until one announces itself. Forgotten on disconnect: a peer may come back as an older build. */
  private readonly peers = new Map<NodeId, BuildVersion | null>();
  private readonly announced = new Listeners<NodeId>();
  private readonly notices = new Listeners<{ readonly from: NodeId; readonly notice: Notice }>();
  private timer: Timer | null = null;

  readonly onAnnounced = this.announced.add;
  /** Notices other than version announcements. */
  readonly onNotice = this.notices.add;

  constructor(
    private readonly transport: PeerTransport,
    private readonly clock: Clock,
    readonly own: BuildVersion,
  ) {}

  get reportsCallers(): boolean {
    return this.transport.reportsCallers === true;
  }

  /** Null for a peer that is not connected or has announced nothing yet. */
  of(peer: NodeId): BuildVersion | null {
    return this.peers.get(peer) ?? null;
  }

  start(handlers: PeerTransportHandlers): Promise<void> {
    return this.transport.start({
      onMessage: (from, message) => {
        if (message.type === 'leaderResponse' && message.requestId === ANNOUNCEMENT_ID)
          this.receive(from, message.body);
        else handlers.onMessage(from, message);
      },
      onTransfer: (peer, kind) => handlers.onTransfer?.(peer, kind),
      onCaller: (caller) => handlers.onCaller?.(caller),
      onPeerUp: (peer) => {
        this.peers.set(peer, null);
        this.ask(peer);
        handlers.onPeerUp(peer);
      },
      onPeerDown: (peer) => {
        this.peers.delete(peer);
        handlers.onPeerDown(peer);
      },
    });
  }

  send(to: NodeId, message: PeerMessage): void {
    this.transport.send(to, message);
  }

  flush(): void {
    this.transport.flush();
  }

  setPeers(peers: readonly PeerAddress[]): void {
    this.transport.setPeers(peers);
  }

  close(): Promise<void> {
    this.timer?.cancel();
    this.peers.clear();
    return this.transport.close();
  }

  private ask(peer: NodeId): void {
    this.notify(peer, { ...this.own, wantsReply: true });
    this.timer ??= this.clock.setTimer(REPEAT_MS, () => {
      this.timer = null;
      for (const [other, build] of this.peers) if (build === null) this.ask(other);
    });
  }

  /** May be lost, like any peer message. */
  notify(to: NodeId, notice: Notice): void {
    const body = Buffer.from(JSON.stringify(notice));
    this.transport.send(to, { type: 'leaderResponse', requestId: ANNOUNCEMENT_ID, body });
  }

  private receive(from: NodeId, body: Uint8Array): void {
    const notice = parseNotice(body);
    if (notice === null || !this.peers.has(from)) return;
    const { version, maxClusterVersion, supportedClusterVersion, keys, wantsReply } = notice;
    if (typeof version !== 'string' || typeof maxClusterVersion !== 'number')
      return this.notices.tell({ from, notice });
    this.peers.set(from, {
      version,
      maxClusterVersion,
      ...(typeof supportedClusterVersion === 'number' && { supportedClusterVersion }),
      ...(Array.isArray(keys) && { keys }),
    });
    if (wantsReply === true) this.notify(from, { ...this.own, wantsReply: false });
    this.announced.tell(from);
  }
}

function parseNotice(body: Uint8Array): Notice | null {
  try {
    const parsed: unknown = JSON.parse(Buffer.from(body).toString());
    return typeof parsed === 'object' ? { ...parsed } : null;
  } catch {
    return null;
  }
}
