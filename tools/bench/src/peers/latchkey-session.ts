import { MainThreadHeartbeat } from '@latchkey/sdk-core';
import { nodeClock } from '../../../../apps/sdk/src/node/node-clock.js';
import { createSocketConnector } from '../../../../apps/sdk/src/node/socket-connector.js';
import { JsonConnection } from '../../../../test/support/measuring/json-connection.js';
import type { Session } from './system.js';

const spareConnections = new Map<string, JsonConnection[]>();

/**
 * A lease that the SDK's heartbeat renews over its own connection, as in a process of its own. Clients made by `connect` in one
 * process would share their renewals, which costs the servers less.
 */
export async function openLatchkeySession(endpoint: string, ttlMs: number): Promise<Session> {
  const grantedAtMs = nodeClock.nowMs();
  const id = await grantLease(endpoint, ttlMs);
  const parts = { endpoints: [endpoint], clock: nodeClock, connector: createSocketConnector(), random: Math.random };
  const renewals = new MainThreadHeartbeat(parts).keep(id, ttlMs);
  const isAlive = (): boolean => nodeClock.nowMs() < Math.max(grantedAtMs, renewals.lastSentAtMs()) + ttlMs;
  return { isAlive };
}

async function grantLease(endpoint: string, ttlMs: number): Promise<string> {
  const spare = spareConnections.get(endpoint) ?? [];
  spareConnections.set(endpoint, spare);
  const connection = spare.pop() ?? new JsonConnection(endpoint);
  const { id } = await connection.call<{ id: string }>('POST', '/v1/leases', { ttlMs });
  spare.push(connection);
  return id;
}
