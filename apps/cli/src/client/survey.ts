import { setTimeout as delay } from 'node:timers/promises';
import type { ClusterHealthResult, MemberHealth, NodeReport } from '@latchkey/contracts';
import { requestJson, type HttpOptions } from './http-client.js';

const RETRY_MS = 100;
const NOT_READY_PATIENCE_MS = 1_500;

/**
 * Asks one node about all members, and asks again until each has tested its store since the call. A report whose test is still
 * outstanding after `patienceMs` has a `writeTestAgeMs` of null.
 * @throws ServiceError
 */
export async function surveyMembers(
  endpoint: string,
  options: HttpOptions,
  patienceMs: number,
): Promise<readonly MemberHealth[]> {
  const startMs = performance.now();
  for (;;) {
    const members = await membersOf(endpoint, options);
    const elapsedMs = performance.now() - startMs;
    const isUntested = (report: NodeReport | null): report is NodeReport =>
      report?.writeTestAgeMs !== undefined && (report.writeTestAgeMs ?? Infinity) > elapsedMs;
    // A node that is not ready may be unable to test.
    const awaited = members.filter(
      ({ report }) => isUntested(report) && (report.notReady === null || elapsedMs < NOT_READY_PATIENCE_MS),
    );
    if (elapsedMs >= patienceMs || awaited.length === 0)
      return members.map((member) =>
        isUntested(member.report) ? { ...member, report: { ...member.report, writeTestAgeMs: null } } : member,
      );
    await delay(RETRY_MS);
  }
}

async function membersOf(endpoint: string, options: HttpOptions): Promise<readonly MemberHealth[]> {
  const body = await requestJson({ ...options, endpoints: [endpoint] }, { method: 'GET', path: '/v1/cluster' });
  // The wire contract of /v1/cluster.
  return Array.isArray(body['members']) ? (body as ClusterHealthResult).members : [];
}
