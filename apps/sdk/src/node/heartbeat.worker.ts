import { appendFile } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { adoptAddresses, afterLookUps, isResolved, type KnownAddresses } from '@latchkey/network';
import type { Credentials } from '../ports/credentials.js';
import type { StallPolicy } from '../ports/heartbeat.js';
import { LeaseRenewer } from '../session/lease-renewer.js';
import { StallGuard } from '../session/stall-guard.js';
import { nodeClock } from './node-clock.js';
import { createSocketConnector } from './socket-connector.js';
import type { WarningOutput } from './warning-output.js';

const stallOutput: WarningOutput = workerData;
const PING_INTERVAL_MS = 250;

/** How the heartbeat thread connects for one client. */
export type HeartbeatTarget = {
  readonly endpoints: readonly string[];
  readonly clientName: string | null;
  readonly credentials?: Credentials | undefined;
};

export type HeartbeatCommand =
  | { readonly type: 'open'; readonly target: HeartbeatTarget; readonly addresses: KnownAddresses }
  /**
   * `sentAt` holds one BigInt64: when the last acknowledged renewal was sent, in nanoseconds, or 0 if there is none.
   */
  | { readonly type: 'keep'; readonly leaseId: string; readonly ttlMs: number; readonly sentAt: SharedArrayBuffer }
  | { readonly type: 'renewed'; readonly leaseId: string; readonly sentAtMs: number }
  | { readonly type: 'credentials'; readonly credentials: Credentials }
  | { readonly type: 'history'; readonly historyId: string | null }
  | { readonly type: 'stallPolicy'; readonly policy: StallPolicy }
  | { readonly type: 'drop'; readonly leaseId: string }
  | { readonly type: 'close' };

export type ToHeartbeatWorker =
  | (HeartbeatCommand & { readonly clientId: number })
  | { readonly type: 'addresses'; readonly addresses: KnownAddresses }
  | 'pong';

export type FromHeartbeatWorker =
  | { readonly clientId: number; readonly goneLeaseId: string; readonly reason: string | undefined }
  | { readonly dialled: readonly string[] }
  | 'ping';

type Client = {
  readonly renewer: LeaseRenewer;
  readonly sentAt: Map<string, BigInt64Array>;
  readonly stalls: StallGuard;
  /** The part of the current stall that had passed when the client joined, and so is not held against it. */
  missedStallMs: number;
};

/** Clients share only the thread: each has its own connection and credentials. */
const clients = new Map<number, Client>();
/** How long the last ping has been waiting for the main thread. Null if it has responded. */
let stalledMs: number | null = null;
/**
 * The warnings about the current stall. Clients with the same options produce the same text, and one line is enough.
 */
const printed = new Set<string>();

function open(clientId: number, { endpoints, clientName, credentials }: HeartbeatTarget): void {
  const sentAt = new Map<string, BigInt64Array>();
  const gone = (leaseId: string, reason?: string): void => {
    sentAt.delete(leaseId);
    parentPort?.postMessage({ clientId, goneLeaseId: leaseId, reason } satisfies FromHeartbeatWorker);
  };
  const renewer = new LeaseRenewer({
    endpoints,
    // The main thread may be waiting for any other name, and a second look-up of it would take libuv's last slot.
    preferred: endpoints.filter(isResolved),
    credentials,
    connector: createSocketConnector(clientName ?? undefined),
    clock: nodeClock,
    random: Math.random,
    renewed: (leaseId, sentAtMs) => {
      const cell = sentAt.get(leaseId);
      if (cell !== undefined) Atomics.store(cell, 0, BigInt(Math.floor(sentAtMs * 1e6)));
    },
    gone,
  });
  const stalls = new StallGuard({
    print: printOnce,
    register: (lease, instance) => renewer.announce({ op: 'instanceRegister', lease, instance }),
    stopRenewals: (reason) => {
      for (const leaseId of sentAt.keys()) {
        renewer.drop(leaseId);
        gone(leaseId, reason);
      }
    },
  });
  clients.set(clientId, { renewer, sentAt, stalls, missedStallMs: stalledMs ?? 0 });
  renewer.start();
  // Both threads share libuv's two slots for look-ups, so only the main thread looks ahead, after this one has dialled.
  afterLookUps(() => parentPort?.postMessage({ dialled: endpoints } satisfies FromHeartbeatWorker));
}

function printOnce(line: string): void {
  if (stallOutput === null || printed.has(line)) return;
  printed.add(line);
  // `process.stderr` goes through the main thread, and a synchronous write to a full pipe would stop the renewals.
  appendFile(stallOutput, `(node:${process.pid}) [LATCHKEY_STALLED] LatchkeyWarning: ${line}\n`, () => undefined);
}

/** Counts intervals instead of reading the clock, so a pause of the whole process is not taken for a stall. */
function checkMainThread(): void {
  if (stalledMs === null) {
    stalledMs = 0;
    return parentPort?.postMessage('ping' satisfies FromHeartbeatWorker);
  }
  stalledMs += PING_INTERVAL_MS;
  for (const { stalls, missedStallMs } of clients.values()) stalls.stalled(stalledMs - missedStallMs, Date.now());
}

function handle(message: ToHeartbeatWorker): void {
  if (message === 'pong') {
    stalledMs = null;
    printed.clear();
    for (const client of clients.values()) {
      client.missedStallMs = 0;
      client.stalls.resumed();
    }
    return;
  }
  if ('addresses' in message) adoptAddresses(message.addresses);
  if (message.type === 'addresses') return;
  if (message.type === 'open') return open(message.clientId, message.target);
  const client = clients.get(message.clientId);
  if (client === undefined) return;
  switch (message.type) {
    case 'keep':
      client.sentAt.set(message.leaseId, new BigInt64Array(message.sentAt));
      return client.renewer.keep(message.leaseId, message.ttlMs);
    case 'renewed':
      return client.renewer.renewedElsewhere(message.leaseId, message.sentAtMs);
    case 'credentials':
      return client.renewer.setCredentials(message.credentials);
    case 'history':
      return client.renewer.setHistory(message.historyId);
    case 'stallPolicy':
      return void (client.stalls.policy = message.policy);
    case 'drop':
      client.sentAt.delete(message.leaseId);
      return client.renewer.drop(message.leaseId);
    case 'close':
      clients.delete(message.clientId);
      return client.renewer.close();
  }
}

parentPort?.on('message', handle);
setInterval(checkMainThread, PING_INTERVAL_MS);
