/** What two processes say in a tunnel, as lines of JSON. Builds of different releases talk to each other, so fields may only be added. */
import type { Socket } from 'node:net';
import type { ForwardedClient } from '../../admission/forwarded-clients.js';

const MAX_LINE_CHARACTERS = 16 * 1024;

/** The caller's one line. With a client, HTTP follows the first report. Without, the tunnel is a link, and reports go on. */
export type Greeting = { readonly listensBeyondLoopback: boolean; readonly client?: ForwardedClient | undefined };

export type Report = {
  /** Which requests the process takes. */
  readonly takes: 'all' | 'renewals' | 'diagnostics' | 'none';
  /** Why its standbys are not ready. Null if it is ready or loading. */
  readonly problem: string | null;
  /** It is stopping, and serves only until a standby has claimed the store. */
  readonly isLeaving?: boolean;
  /** The caller is not admitted, for the reason in `problem`. */
  readonly isRefusal?: boolean;
};

export const send = (tunnel: Socket, message: Greeting | Report): void =>
  void tunnel.write(`${JSON.stringify(message)}\n`);

/** Calls `listener` with each line, until the returned function is called. Destroys a tunnel that carries anything else. */
export function receive(tunnel: Socket, listener: (message: object) => void): () => void {
  const decoder = new TextDecoder();
  let rest = '';
  const onData = (chunk: Buffer): void => {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    for (const message of lines.map(parse)) {
      if (message === null) return void tunnel.destroy();
      listener(message);
    }
    if (rest.length > MAX_LINE_CHARACTERS) tunnel.destroy();
  };
  tunnel.on('data', onData);
  return () => void tunnel.off('data', onData);
}

function parse(line: string): object | null {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === 'object' ? value : null;
  } catch {
    return null;
  }
}
