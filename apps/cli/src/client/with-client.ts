import { connect, LatchkeyError, type Latchkey } from '@latchkey/sdk';
import type { Credentials } from '@latchkey/sdk-core';
import { messageOf } from '../cli-error.js';
import type { GlobalOptions } from './global-options.js';
import { processOutput } from '../output/output.js';
import { blamesStore, readinessOf } from './readiness.js';

const RELOAD_INTERVAL_MS = 1_000;
const READINESS_TIMEOUT_MS = 500;

export type ClientOptions = {
  readonly sessionTtlMs?: number;
  readonly signal?: AbortSignal;
  readonly waitForCluster?: boolean;
  readonly labels?: Readonly<Record<string, string>>;
};

/** Runs `work` with a connected client. Always closes the client, which would otherwise keep the process and its session alive. */
export async function withClient<Result>(
  global: GlobalOptions,
  work: (latchkey: Latchkey) => Promise<Result>,
  options: ClientOptions = {},
): Promise<Result> {
  try {
    return await connected(global, work, options);
  } catch (error) {
    if (error instanceof LatchkeyError && ['UNAVAILABLE', 'OUTCOME_UNKNOWN'].includes(error.code))
      error.message += await failingStores(global);
    throw error;
  }
}

/** The SDK learns only that a node has no leader. The node itself knows if its store is the cause. */
async function failingStores(options: GlobalOptions): Promise<string> {
  const reasons = options.endpoints.map(async (endpoint) => {
    const notReady = (await readinessOf(endpoint, { ...options, timeoutMs: READINESS_TIMEOUT_MS }))?.notReady ?? null;
    return blamesStore(notReady) ? `; ${endpoint} reports: ${notReady}` : '';
  });
  return (await Promise.all(reasons)).join('');
}

async function connected<Result>(
  { endpoints, timeoutMs, credentials }: GlobalOptions,
  work: (latchkey: Latchkey) => Promise<Result>,
  options: ClientOptions,
): Promise<Result> {
  const initial = credentials();
  const latchkey = await connect({ endpoints, ...initial, requestTimeoutMs: timeoutMs, clientName: 'cli', ...options });
  latchkey.on('historyChanged', ({ reason }) =>
    processOutput.note(`latchkey: the cluster has a new history: ${reason}`),
  );
  const reloading = followRotation(latchkey, initial, credentials);
  try {
    return await work(latchkey);
  } finally {
    clearInterval(reloading);
    await latchkey.close();
  }
}

/** Lets `lock`, `elect` and the watches outlive the token or certificate that they started with. */
function followRotation(latchkey: Latchkey, initial: Credentials, load: () => Credentials): NodeJS.Timeout {
  let current = initial;
  let lastProblem: string | null = null;
  const reload = async (): Promise<void> => {
    try {
      const { token, tls } = load();
      if (token !== undefined && token !== current.token) {
        await latchkey.setToken(token);
        current = { ...current, token };
      }
      if (tls !== undefined && JSON.stringify(tls) !== JSON.stringify(current.tls)) {
        await latchkey.setTls(tls);
        current = { ...current, tls };
      }
    } catch (error) {
      if (messageOf(error) !== lastProblem)
        processOutput.note(`latchkey: keeping the old credentials: ${messageOf(error)}`);
      lastProblem = messageOf(error);
    }
  };
  return setInterval(() => void reload(), RELOAD_INTERVAL_MS).unref();
}
