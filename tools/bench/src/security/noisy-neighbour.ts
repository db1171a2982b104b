// A process of its own, so that its work does not delay the measured client. It runs each `Flood` that its parent sends.
import { Agent, request } from 'node:https';
import { setTimeout as pause } from 'node:timers/promises';
import { connect, type Latchkey } from '@latchkey/sdk';
import type { BenchCredentials } from './workload-token.js';
import { sendSteadily } from '../comparison/workloads/steady-sender.js';
import { put } from '../workloads.js';

export type Flood = {
  readonly clientUrl: string;
  readonly credentials: BenchCredentials;
  readonly front: 'sdk' | 'http';
  readonly perSecond: number;
  readonly durationMs: number;
};

export type FloodCounts = { readonly sent: number; readonly admitted: number; readonly seconds: number };

/** The SDK retries a throttled put until then, so its backlog is gone this long after a turn. */
const REQUEST_TIMEOUT_MS = 200;
const HTTP_CONNECTIONS = 64;
/** Further requests are skipped, and `sent` then shows that the rate was not reached. */
const MAX_HTTP_BACKLOG = 256;
const BODY = JSON.stringify({ value: 'a'.repeat(256) });
const OK = 200;

const agent = new Agent({ keepAlive: true, maxSockets: HTTP_CONNECTIONS });
let client: Latchkey | null = null;

function putOverHttp({ clientUrl, credentials: { token, tls } }: Flood, position: number): Promise<void> {
  const options = { ...tls, agent, method: 'PUT', headers: { authorization: `Bearer ${token}` } };
  return new Promise((resolve, reject) => {
    request(`${clientUrl}/v1/kv/bench/${position}`, options, (response) => {
      response.resume().on('end', () => (response.statusCode === OK ? resolve() : reject(response.statusCode)));
    })
      .on('error', reject)
      .end(BODY);
  });
}

async function run(flood: Flood): Promise<FloodCounts> {
  const { clientUrl, credentials, front, perSecond, durationMs } = flood;
  const options = { endpoints: [clientUrl], requestTimeoutMs: REQUEST_TIMEOUT_MS, waitForCluster: false };
  client ??= await connect({ ...options, ...credentials });
  const send = front === 'sdk' ? put(client) : (position: number) => putOverHttp(flood, position);
  const counts = { sent: 0, admitted: 0, seconds: durationMs / 1_000 };
  let pending = 0;
  const sending = sendSteadily({ perSecond, count: Math.round(perSecond * counts.seconds) }, async (position) => {
    if (front === 'http' && pending >= MAX_HTTP_BACKLOG) return;
    counts.sent += 1;
    pending += 1;
    await send(position).finally(() => (pending -= 1));
    counts.admitted += 1;
  });
  await Promise.all([sending, pause(durationMs)]);
  return counts;
}

process.on('message', (flood: Flood) => void run(flood).then((counts) => process.send?.(counts)));
process.on('disconnect', () => process.exit());
