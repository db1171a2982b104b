import { ClientCore, Latchkey, MainThreadHeartbeat, type Heartbeat } from '@latchkey/sdk-core';
import { readSettings } from '../../../../apps/sdk/src/connect-options.js';
import { newLeaseId } from '../../../../apps/sdk/src/node/lease-id.js';
import { nodeClock } from '../../../../apps/sdk/src/node/node-clock.js';
import { createSocketConnector } from '../../../../apps/sdk/src/node/socket-connector.js';
import { DeferredHeartbeat } from '../../../../apps/sdk/src/session/deferred-heartbeat.js';

/** A crowd in one process is late now and then; its sessions must not end for that. */
const SESSION_TTL_MS = 60_000;
const REQUEST_TIMEOUT_MS = 60_000;

/**
 * What `connect` of the SDK makes, but with the renewals of its session in this thread, as the SDK does itself where it cannot start
 * a worker: a client stands for a process of its own, and a thousand worker threads in one process stand for nothing.
 */
export function connectOneOfMany(endpoints: readonly string[]): Promise<Latchkey> {
  const limits = { sessionTtlMs: SESSION_TTL_MS, requestTimeoutMs: REQUEST_TIMEOUT_MS };
  return open({ endpoints, clientName: null, ...limits }, (create) => create());
}

/** The same with the SDK's defaults. As with `connect`, the renewals get their own connection once the session is used. */
export function connectReplica(endpoints: readonly string[]): Promise<Latchkey> {
  return open(readSettings({ endpoints }), (create) => new DeferredHeartbeat(create, {}));
}

async function open(
  settings: ConstructorParameters<typeof ClientCore>[1],
  heartbeatOf: (create: () => Heartbeat) => Heartbeat,
): Promise<Latchkey> {
  const platform = {
    clock: nodeClock,
    connector: createSocketConnector(),
    random: Math.random,
    newLeaseId,
  };
  const heartbeat = heartbeatOf(() => new MainThreadHeartbeat({ endpoints: settings.endpoints, ...platform }));
  const core = new ClientCore({ ...platform, heartbeat }, settings);
  await core.open();
  return new Latchkey(core);
}
