import type { MemberHealth, StatusResult } from '@latchkey/contracts';
import { hostNameOf, type ConnectSteps, type TimedStep } from '@latchkey/network';
import type { HttpOptions } from '../client/http-client.js';
import { oncePerNode } from '../client/processes.js';
import { readinessOf } from '../client/readiness.js';
import { ServiceError } from '../client/service-error.js';
import { surveyMembers } from '../client/survey.js';
import type { Lookups } from './lookups.js';
import { readDirectly, type ClockReading, type NodeEvidence } from './read-directly.js';

/** Longer than a node waits before it reports a test write that hangs. */
const WRITE_TEST_PATIENCE_MS = 6_000;

type Visit = {
  readonly endpoint: string;
  readonly status: StatusResult;
  readonly members: readonly MemberHealth[];
  readonly nodes: readonly NodeEvidence[];
  readonly clock: ClockReading | null;
  /** The slowest step of the first request. */
  readonly slowest?: TimedStep | undefined;
};

type FailedVisit = {
  readonly endpoint: string;
  readonly error: ServiceError;
  /** The node responds, but refuses to report. */
  readonly isRunning: boolean;
  /** Its host name could not be looked up. */
  readonly isUnresolved?: boolean;
  /** The reason that its `/readyz` gives. */
  readonly notReady: string | null;
  readonly isStandby?: boolean;
  readonly slowest?: TimedStep | undefined;
};

/** Everything that the checks work from. */
export type Evidence = {
  readonly visits: readonly Visit[];
  readonly failures: readonly FailedVisit[];
  /** Each node that reported, itself or through a peer. */
  readonly nodes: readonly NodeEvidence[];
  /** The most advanced node's status, which has the newest membership and quota. */
  readonly newest: StatusResult | undefined;
  readonly nowMs: number;
};

/** Visits all endpoints at once. @throws ServiceError if the credentials are refused and no node responds */
export async function collectEvidence(options: HttpOptions, lookups: Lookups = new Map()): Promise<Evidence> {
  const results = await Promise.all(options.endpoints.map((endpoint) => tryVisit(endpoint, options, lookups)));
  const visits = results.filter((result) => 'status' in result);
  const failures = results.filter((result) => 'error' in result);
  const refused = failures.find(({ error }) => ['UNAUTHENTICATED', 'PERMISSION_DENIED'].includes(error.code));
  if (refused !== undefined && visits.length === 0) throw refused.error;
  const byId = new Map(oncePerNode(visits.flatMap(({ nodes }) => nodes)).map((node) => [node.status.nodeId, node]));
  const nodes = [...byId.values()].sort((one, other) => one.status.nodeId.localeCompare(other.status.nodeId));
  const [newest] = nodes.map(({ status }) => status).sort((one, other) => other.appliedIndex - one.appliedIndex);
  return { visits, failures, nodes, newest, nowMs: Date.now() };
}

async function tryVisit(endpoint: string, options: HttpOptions, lookups: Lookups): Promise<Visit | FailedVisit> {
  const { durationMs = 0, failure = null } = lookups.get(hostNameOf(endpoint)) ?? {};
  const lookup: TimedStep = { step: 'lookup', name: 'the DNS look-up', durationMs };
  let steps: ConnectSteps | undefined;
  let slowest: TimedStep | undefined;
  const asked = readinessOf(endpoint, options, { onSteps: (started) => (steps = started) })
    .catch(() => null)
    .finally(() => (slowest = steps?.slowest));
  try {
    const [{ node, clock }, members] = await Promise.all([
      readDirectly(endpoint, options),
      surveyMembers(endpoint, options, WRITE_TEST_PATIENCE_MS),
    ]);
    // The node's own report among the members is the more exact, so it comes later and replaces the first.
    return {
      endpoint,
      status: node.status,
      members,
      clock,
      slowest: durationMs > (slowest?.durationMs ?? 0) ? lookup : slowest,
      nodes: [node, ...members.flatMap(({ report }) => report ?? [])],
    };
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    const readiness = await asked;
    // A look-up that has succeeded is not why the visit failed, however slow it was.
    if (failure !== null) slowest = lookup;
    return {
      endpoint,
      error,
      slowest,
      isUnresolved: failure !== null,
      isRunning: readiness !== null,
      notReady: null,
      ...readiness,
    };
  }
}
