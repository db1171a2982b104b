import { connect, isIP, type Socket } from 'node:net';
import { sharedLookup } from '@latchkey/network';
import type { Contact } from '@latchkey/replica';
import { TUNNEL_MARK } from './client-port.js';
import { MAX_ADDRESSES, TUNNEL_TIMEOUT_MS } from './limits.js';
import { receive, send, type Greeting, type Report } from './messages.js';
import type { TunnelKeys } from './tunnel-keys.js';

type DialOptions = {
  readonly keys: TunnelKeys;
  readonly address: string;
  readonly publicKey: string;
  readonly greeting: Greeting;
  /** Called once for a client's tunnel, and with every report for a link. */
  readonly onReport: (tunnel: Socket, report: Report) => void;
  /** Called once, whether the tunnel ever opened or not. */
  readonly onClosed: (reason: string) => void;
};

/** Opens a tunnel to the process with this public key. Returns a function that destroys it. */
export function dial({ keys, address, publicKey, greeting, onReport, onClosed }: DialOptions): () => void {
  const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  const socket = connect({ host, port: Number(port), noDelay: true, lookup: sharedLookup });
  let outermost = socket;
  let reason: string | null = null;
  const fail = (why: string): void => {
    reason ??= why;
    outermost.destroy();
  };
  let timer: NodeJS.Timeout | undefined;
  const waitFor = (step: string): void => {
    clearTimeout(timer);
    timer = setTimeout(() => fail(`no answer within ${TUNNEL_TIMEOUT_MS} ms to ${step}`), TUNNEL_TIMEOUT_MS).unref();
  };
  if (isIP(host) === 0) socket.once('lookup', () => waitFor('the TCP connection'));
  else waitFor('the TCP connection');
  socket.on('error', ({ code, message }: NodeJS.ErrnoException) => fail(code ?? message));
  socket.once('close', () => {
    clearTimeout(timer);
    onClosed(reason ?? 'the connection was closed');
  });
  socket.write(Buffer.of(TUNNEL_MARK), (error) => {
    if (error || socket.destroyed) return;
    const tunnel = keys.connect(socket, publicKey);
    outermost = tunnel;
    waitFor('the TLS handshake');
    tunnel.on('error', ({ message }: Error) => fail(tunnel.authorized ? message : 'something else answers there'));
    tunnel.once('secureConnect', () => {
      waitFor('the greeting');
      send(tunnel, greeting);
    });
    const stop = receive(tunnel, (message) => {
      // The handshake has shown who sends it.
      const report = message as Report;
      clearTimeout(timer);
      if (greeting.client !== undefined) stop();
      if (report.isRefusal === true) fail(String(report.problem));
      else if (!tunnel.destroyed) onReport(tunnel, report);
    });
  });
  return () => void outermost.destroy();
}

/** Whether a link to the process opens at one of its addresses. The link is closed at once. */
export function canDial(keys: TunnelKeys, { addresses, publicKey }: Contact, greeting: Greeting): Promise<boolean> {
  const attempt = (address: string): Promise<boolean> =>
    new Promise((resolve, reject) => {
      const onReport = (tunnel: Socket): void => {
        resolve(true);
        tunnel.destroy();
      };
      dial({ keys, address, publicKey, greeting, onReport, onClosed: (reason) => reject(new Error(reason)) });
    });
  return Promise.any(addresses.slice(0, MAX_ADDRESSES).map(attempt)).catch(() => false);
}
