import { lookUpAhead } from '@latchkey/network';
import type { Heartbeat } from '../ports/heartbeat.js';
import { MainThreadHeartbeat } from '../session/main-thread-heartbeat.js';
import { ProcessHandles } from './process-handles.js';
import { createSocketConnector } from './socket-connector.js';
import { WorkerHeartbeat } from './worker-heartbeat.js';
import { WORKER_SCRIPT } from './worker-script.js';
import type { Credentials } from '../ports/credentials.js';

type HeartbeatParts = { readonly script?: URL | string | null; readonly handles?: ProcessHandles };

let hasWarned = false;

/** Renews leases from a worker thread, or from the main thread where no worker can run. `status().heartbeat` tells which. */
export function createHeartbeat(
  endpoints: readonly string[],
  clientName: string | null,
  credentials: Credentials,
  { script = WORKER_SCRIPT, handles = new ProcessHandles() }: HeartbeatParts = {},
): Heartbeat {
  const connector = handles.track(createSocketConnector(clientName ?? undefined));
  const inMainThread = (current = credentials): Heartbeat => {
    lookUpAhead(endpoints);
    return new MainThreadHeartbeat({
      endpoints,
      connector,
      credentials: current,
      clock: handles.clock,
      random: Math.random,
    });
  };
  if (script === null) return inMainThread();
  const fallback = (cause: unknown, current?: Credentials): Heartbeat => {
    warnOnce(cause);
    return inMainThread(current);
  };
  try {
    return new WorkerHeartbeat({ script, endpoints, clientName, credentials, fallback });
  } catch (error) {
    // The process may not start threads (`--permission`), or has too many.
    return fallback(error);
  }
}

function warnOnce(cause: unknown): void {
  if (hasWarned) return;
  hasWarned = true;
  process.emitWarning(
    `Latchkey cannot run its heartbeat thread (${String(cause)}). ` +
      'Sessions are renewed from the main thread, so a blocked event loop can lose its locks.',
    { code: 'LATCHKEY_HEARTBEAT_FALLBACK' },
  );
}
