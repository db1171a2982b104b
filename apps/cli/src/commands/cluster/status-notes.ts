import type { StatusResult } from '@latchkey/contracts';
import { buildsOf, laggingOf } from '../../client/processes.js';

/** What needs an operator's attention: the nodes' warnings, mixed clusters, version skew and the quota. Empty for a healthy cluster. */
export function statusNotes(statuses: readonly StatusResult[]): string[] {
  const status =
    statuses.find(({ role }) => role === 'leader') ?? statuses.find(({ leaderId }) => leaderId !== null) ?? statuses[0];
  if (status === undefined) return [];
  const { clusterVersion, supportedClusterVersion, quota } = status;
  const laggingMembers = laggingOf(status);
  const notes = statuses.flatMap(({ nodeId, warnings = [] }) =>
    warnings.map(({ message }) => `Warning from ${nodeId}: ${message}`),
  );
  const histories = new Set(statuses.flatMap(({ historyId }) => historyId ?? []));
  if (histories.size > 1) {
    notes.push(
      `The endpoints belong to different clusters (histories ${[...histories].join(', ')}). Check --endpoints.`,
    );
  }
  const builds = statuses.flatMap(buildsOf);
  if (new Set(builds.map(([, version]) => version)).size > 1) {
    notes.push(`Builds differ: ${builds.map(([name, version]) => `${name} runs ${version}`).join(', ')}.`);
  }
  // A node that has not heard from a leader since its start may not have applied the current version.
  if (laggingMembers.length > 0 && status.leaderId !== null && status.appliedIndex > 0) {
    notes.push(
      `Version skew: the cluster version is ${clusterVersion}; ${supportedClusterVersion} waits for ${laggingMembers.join(', ')} ` +
        '(not upgraded, not connected, or held back by LATCHKEY_MAX_CLUSTER_VERSION).',
    );
  }
  if (quota !== undefined && quota.state !== 'ok') {
    const used = `${quota.dataBytes} of ${quota.quotaBytes} bytes used (${Math.floor((100 * quota.dataBytes) / quota.quotaBytes)}%)`;
    notes.push(`Quota ${quota.state}: ${used}. Delete keys or raise LATCHKEY_QUOTA_BYTES.`);
  }
  return notes;
}
