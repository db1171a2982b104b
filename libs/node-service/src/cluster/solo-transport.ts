import type { PeerTransport } from '@latchkey/replica';

/** The transport of a single-node cluster. It has no peers, so it opens no listener. */
export class SoloTransport implements PeerTransport {
  async start(): Promise<void> {}
  send(): void {}
  flush(): void {}
  setPeers(): void {}
  async close(): Promise<void> {}
}
