import type { Socket as TcpSocket } from 'node:net';
import type { PeerTransportLimits } from '../peer-transport-limits.js';

const RECEIPT_INTERVAL_MS = 50;
/** Silence is counted in checks, so that a blocked event loop is not taken for it. */
const SILENT_CHECKS = 6;

/** The part of a `ws` socket that is used here. */
export type PulseSocket = {
  readonly bufferedAmount: number;
  pong(): void;
  on(event: 'message' | 'pong', listener: () => void): void;
};

/**
 * Closes a connection on which no bytes arrive. On a narrow link, pings and heartbeats wait behind a large message, so
 * its bytes count as signs of life. Its receiver confirms them with unsolicited pongs (RFC 6455 §5.5.3).
 * @param onTransfer called while a message is partly across, in either direction
 */
export function watchPulse(
  { tcp, webSocket }: { readonly tcp: TcpSocket; readonly webSocket: PulseSocket },
  { pingIntervalMs, pingTimeoutMs }: PeerTransportLimits,
  onTransfer: (direction: 'incoming' | 'outgoing') => void,
): void {
  if (tcp.destroyed) return;
  let silentChecks = 0;
  let isWhole = false;
  let receiptDueMs = 0;
  webSocket.on('message', () => (isWhole = true));
  webSocket.on('pong', () => {
    isWhole = true;
    onTransfer('outgoing');
  });
  // Runs after the listener of `ws`, which has emitted whatever these bytes complete.
  tcp.on('data', () => {
    silentChecks = 0;
    if (!isWhole && performance.now() >= receiptDueMs) {
      receiptDueMs = performance.now() + RECEIPT_INTERVAL_MS;
      if (webSocket.bufferedAmount === 0) webSocket.pong();
      onTransfer('incoming');
    }
    isWhole = false;
  });
  const check = (): void => {
    silentChecks += 1;
    if (silentChecks >= SILENT_CHECKS) tcp.destroy();
  };
  const timer = setInterval(check, (pingIntervalMs + pingTimeoutMs) / SILENT_CHECKS).unref();
  tcp.once('close', () => clearInterval(timer));
}
