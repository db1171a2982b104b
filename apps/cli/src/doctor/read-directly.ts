import { errorBody, SLOW_WRITE_MS, type DiskLatency, type StatusResult } from '@latchkey/contracts';
import { messageOf } from '../cli-error.js';
import { fetchWithCredentials } from '../client/fetch-with-credentials.js';
import { requestJson, type HttpOptions } from '../client/http-client.js';
import { ServiceError } from '../client/service-error.js';

export type NodeEvidence = {
  readonly status: StatusResult & {
    readonly storeTrouble?: string | null;
    readonly rejoining?: string | null;
    readonly checksSecrets?: boolean;
  };
  readonly notReady: string | null;
  readonly disk: Omit<DiskLatency, 'maxMs'> | null;
  /** Why the request for its metrics got no response. */
  readonly metricsFailure?: string | undefined;
  /** The route works, but the process had no metrics of the node: it is a standby, or is unavailable. */
  readonly reachesMetrics?: boolean;
  /** A number if the node has tested its store for this diagnosis. */
  readonly writeTestAgeMs?: number | null;
};

/** A node's clock is within `errorMs` of `offsetMs` ahead of some reference. */
export type ClockReading = { readonly id: string; readonly offsetMs: number; readonly errorMs: number };

/** The Date header is cut to whole seconds. */
const HALF_DATE_STEP_MS = 500;

/** Reads one node through its own routes, without its peers. @throws ServiceError */
export async function readDirectly(
  endpoint: string,
  options: HttpOptions,
): Promise<{ readonly node: NodeEvidence; readonly clock: ClockReading | null }> {
  const get = (path: string): ReturnType<typeof requestJson> =>
    requestJson({ ...options, endpoints: [endpoint] }, { method: 'GET', path });
  const body = await get('/v1/status');
  if (typeof body['nodeId'] !== 'string' || !Array.isArray(body['members']))
    throw new ServiceError(errorBody('UNAVAILABLE', `${endpoint} is not a Latchkey node`));
  // The wire contract of /v1/status.
  const status = body as StatusResult;
  const notReady = await get('/readyz').then(() => null, messageOf);

  const startMs = Date.now();
  const signal = AbortSignal.timeout(options.timeoutMs);
  let metricsFailure: string | undefined;
  // A proxy may well hide this route.
  const metrics = await fetchWithCredentials(`${endpoint}/metrics`, options.credentials?.() ?? {}, { signal }).catch(
    (error: unknown) => {
      metricsFailure = messageOf(error);
      return null;
    },
  );
  const halfTripMs = (Date.now() - startMs) / 2;
  const dateMs = Date.parse(metrics?.ok === true ? (metrics.headers.date ?? '') : '');
  const offsetMs = dateMs + HALF_DATE_STEP_MS - (startMs + halfTripMs);
  const id = status.standby === undefined ? status.nodeId : endpoint;
  const text = (await metrics?.text().catch((error: unknown) => void (metricsFailure = messageOf(error)))) ?? '';
  const reachesMetrics = /^latchkey_/m.test(text) || (metrics?.status ?? 0) >= 500;
  return {
    node: { status, notReady, metricsFailure, reachesMetrics, disk: diskOfMetrics(text) },
    clock: Number.isNaN(dateMs) ? null : { id, offsetMs, errorMs: HALF_DATE_STEP_MS + halfTripMs },
  };
}

/** Covers all writes since the node started. */
function diskOfMetrics(text: string): NodeEvidence['disk'] {
  const sample = (suffix: string): number =>
    Number.parseFloat(text.split(`\nlatchkey_persist_duration_seconds_${suffix} `)[1] ?? '');
  const writes = sample('count');
  if (Number.isNaN(writes)) return null;
  const slowWrites = writes - sample(`bucket{le="${SLOW_WRITE_MS / 1_000}"}`);
  return { writes, slowWrites, meanMs: (1_000 * sample('sum')) / Math.max(1, writes) };
}
