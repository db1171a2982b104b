import type { StandbyStatus, StatusResult } from '@latchkey/contracts';

/** With standbys, every endpoint answers as the same node. The one that serves in the newest term speaks for all. */
export function oncePerNode<Report extends { readonly status: StatusResult }>(reports: readonly Report[]): Report[] {
  const rank = ({ status }: Report): number => (status.leaderId === null ? -1 : status.term);
  const best = new Map<unknown, Report>();
  for (const report of reports) {
    const { standby, clusterId, historyId, nodeId } = report.status;
    const key = standby === undefined ? report : JSON.stringify([clusterId, historyId, nodeId]);
    if (rank(report) >= rank(best.get(key) ?? report)) best.set(key, report);
  }
  return [...best.values()];
}

/** The name and version of each node, or of each of its processes that runs. */
export function buildsOf({ nodeId, version, standby }: StatusResult): (readonly [name: string, version: string])[] {
  const running = standby?.processes.filter(({ liveness }) => liveness !== 'absent');
  return running?.map((process) => [process.name, process.version]) ?? [[nodeId, version]];
}

/** The members, or the processes, that hold the cluster version back. */
export function laggingOf({
  laggingMembers = [],
  supportedClusterVersion = 0,
  standby,
}: StatusResult): readonly string[] {
  const held = standby?.processes.filter(({ maxClusterVersion }) => maxClusterVersion < supportedClusterVersion) ?? [];
  return laggingMembers.length > 0 && held.length > 0 ? held.map(({ name }) => name) : laggingMembers;
}

export function describeProcessTolerance({ processes, toleratedProcessFailures: count }: StandbyStatus): string {
  const database = 'It does not tolerate a failure of the database.';
  const spares = processes.filter(({ canTakeOver }) => canTakeOver).map(({ name }) => name);
  if (count > 0)
    return `The cluster tolerates the failure of ${count} ${count === 1 ? 'process' : 'processes'}: ${spares.join(', ')} can take over. ${database}`;
  const problems = processes.flatMap(({ name, problem }) => (problem === null ? [] : `${name} ${problem}`));
  return `The cluster tolerates no failure of a process: ${problems.join('; ') || 'there is no standby'}. ${database}`;
}
