import { STALLED_LABEL, type ListedInstance } from '@latchkey/contracts';
import type { HttpOptions } from '../client/http-client.js';
import { listInstances } from '../client/list-instances.js';
import type { Evidence } from './evidence.js';

/** The instances that the caller may list and whose main thread is blocked. Null if the cluster cannot list them. */
export async function findStalled(
  { visits }: Evidence,
  options: HttpOptions,
): Promise<readonly ListedInstance[] | null> {
  const endpoints = visits.filter(({ status }) => status.leaderId !== null).map(({ endpoint }) => endpoint);
  if (endpoints.length === 0) return null;
  const instances = await listInstances({ ...options, endpoints }).catch(() => null);
  return instances?.filter(({ labels }) => STALLED_LABEL in labels) ?? null;
}

/** Not findings, because long synchronous work is legal and must not fail a script that runs `doctor`. */
export function describeStalled(instances: readonly ListedInstance[]): readonly string[] {
  const lines = instances.map(
    ({ name, host, pid, labels }) =>
      `STALLED: the main thread of ${name} (${host}, pid ${pid}) has been blocked since ${labels[STALLED_LABEL]}.`,
  );
  return lines.length === 0
    ? []
    : [
        '',
        ...lines,
        '-> A stalled process keeps its locks. If it hangs, restart it, and give its client a maxStallMs.',
      ];
}
