import { blamesStore, hasFailingStore, hasLostData } from '../client/readiness.js';
import { differingStates } from '../client/differing-states.js';
import { buildsOf, laggingOf } from '../client/processes.js';
import type { Evidence } from './evidence.js';
import { error, findingsOfWarnings, unknown, warning, type Finding } from './finding.js';
import type { ClockReading } from './read-directly.js';
import { actionForSlowStep, checkSlowSteps } from './slow-steps.js';
import { RESTORE_SERVICE } from './standby-checks.js';
import { delayFirst, REPAIR_STORE } from './storage-checks.js';

const WHY_NOT_CONNECTED = 'why they do not connect: the network, the peer secret or the peer certificates.';
const LOST_MAJORITY =
  'If a majority of the stores is gone for good, stop the remaining nodes, save a surviving store with ' +
  '"latchkey backup <file> --from-store --data-dir <directory>" (on Postgres, --database-url), and pass that file to "latchkey restore". Use an earlier backup only if no store survives.';
const MAX_CLOCK_SKEW_MS = 1_000;
/** Half of the log that is retained: further behind, a member will soon need a snapshot. */
const MAX_LAG_ENTRIES = 5_000;

export function checkEndpoints({ visits, failures }: Evidence): Finding[] {
  const findings = failures.map((failure) => {
    const { endpoint } = failure;
    const { message } = failure.error;
    return (visits.length === 0 ? error : warning)(
      [],
      message.includes(endpoint) ? message : `${endpoint}: ${message}`,
      (failure.isRunning ? null : actionForSlowStep(failure.slowest)) ?? endpointAction(failure),
    );
  });
  const clusters = new Set(visits.map(({ status }) => status.clusterId));
  const histories = new Set(visits.flatMap(({ status }) => status.historyId ?? []));
  if (clusters.size > 1 || histories.size > 1)
    findings.push(
      error([], 'the endpoints belong to different clusters', 'List the nodes of one cluster in --endpoints.'),
    );
  return [...findings, ...checkSlowSteps(visits)];
}

function endpointAction({
  error: { code, message },
  isRunning,
  notReady,
  isStandby,
  isUnresolved,
}: Evidence['failures'][number]): string {
  if (code === 'UNAUTHENTICATED' || code === 'PERMISSION_DENIED')
    return 'The node runs, but refuses the credentials. Check that it belongs to this cluster.';
  if (isUnresolved === true)
    return 'Correct the host in --endpoints, or check its DNS record and the name servers. The name of a stopped container may not resolve.';
  if (!isRunning)
    return /certificate|TLS/.test(message)
      ? 'Check the scheme and host in --endpoints, --ca, and the certificate of the node.'
      : 'Start the node, or correct --endpoints and the credentials.';
  if (notReady === null)
    return 'The node runs and is ready, but gave no report. Check any proxy before it, and read its log. If a takeover is loading the store, try again afterwards.';
  if (isStandby === true) return `The process runs, but is not ready: ${notReady}. ${RESTORE_SERVICE}`;
  const advice = blamesStore(notReady)
    ? REPAIR_STORE
    : `Start the other members. If they run, their logs say ${WHY_NOT_CONNECTED} ${LOST_MAJORITY}`;
  return `The node runs, but is not ready: ${notReady}. ${advice}`;
}

export function checkLeader(evidence: Evidence): Finding[] {
  return findMissingLeader(evidence).map((finding) => ({
    ...finding,
    action: delayFirst(evidence.nodes) + finding.action,
  }));
}

function findMissingLeader({ nodes, newest }: Evidence): Finding[] {
  if (nodes.some(({ status }) => status.leaderId !== null)) return [];
  const message = 'there is no leader, so writes and locks are unavailable';
  if (newest?.standby !== undefined) return [error([], message, RESTORE_SERVICE)];
  const failing = nodes
    .map(({ status }) => status)
    .filter(hasFailingStore)
    .map(({ nodeId }) => nodeId);
  if (failing.length > 0)
    return [
      error([], message, `Repair the store of ${failing.join(', ')} (see "disk"), and start any member that is down.`),
    ];
  const emptied = nodes.filter(({ notReady }) => hasLostData(notReady)).map(({ status }) => status.nodeId);
  if (emptied.length > 0)
    return [
      error(
        [],
        `${message}; ${emptied.join(', ')} lost data and cannot vote`,
        `Start any voter that is down. ${LOST_MAJORITY}`,
      ),
    ];
  const voters = newest?.members.filter(({ role }) => role === 'voter').length ?? 0;
  const action =
    voters === 0
      ? 'Start all initial members, or add a joining node with "latchkey member add".'
      : `Get ${Math.floor(voters / 2) + 1} of the ${voters} voters running and connected (all of them for a first start). ${LOST_MAJORITY}`;
  return [error([], message, action)];
}

export function checkPeers({ visits, nodes, newest }: Evidence): Finding[] {
  const hasLeader = nodes.some(({ status }) => status.leaderId !== null);
  return (newest?.members ?? []).flatMap(({ id, peerUrl }) => {
    const observers = new Set(
      [
        ...nodes.filter(({ status }) => status.members.some((member) => member.id === id && !member.connected)),
        ...visits.filter(({ members }) => members.some((member) => member.id === id && !member.reachable)),
      ].map(({ status }) => status.nodeId),
    );
    const hasReported = nodes.some(({ status }) => status.nodeId === id);
    if (observers.size === 0)
      return hasReported ? [] : unknown([id], `${id} is connected, but was not examined`, 'Add it to --endpoints.');
    const removal = hasLeader ? ` If it is gone for good, run "latchkey member remove ${id}".` : '';
    const action = hasReported
      ? `${id} is running. Check the firewall, the peer secret and the peer certificates.`
      : `Start ${id}. If it runs, the logs of the nodes say ${WHY_NOT_CONNECTED}${removal}`;
    return error([id], `${[...observers].join(', ')} cannot reach ${id} at ${peerUrl}`, action);
  });
}

export function checkReplication(evidence: Evidence): Finding[] {
  if (checkLeader(evidence).length > 0) return [unknown([], 'not checked without a leader', 'Fix that first.')];
  return evidence.nodes.flatMap(({ status: { nodeId, appliedIndex }, notReady }) => {
    if (notReady !== null)
      return warning(
        [nodeId],
        `${nodeId} is not ready: ${notReady}`,
        'If this lasts, read its log. Keep the other nodes running.',
      );
    // One node's probes are simultaneous, whereas the visits can be a second apart.
    const probed = evidence.visits.flatMap(({ members }) => members).find(({ id }) => id === nodeId);
    const lag = probed?.lagEntries ?? (evidence.newest?.appliedIndex ?? 0) - appliedIndex;
    if (lag <= MAX_LAG_ENTRIES) return [];
    return warning(
      [nodeId],
      `${nodeId} is ${lag} log entries behind`,
      'If the gap does not shrink, check its disk, CPU and network.',
    );
  });
}

export function checkState(evidence: Evidence): Finding[] {
  const action =
    'A node that a majority contradicts rejoins by itself; check its hardware. If this lasts, back up each node and compare.';
  const ready = evidence.nodes.filter(({ notReady }) => notReady === null).map(({ status }) => status);
  return [
    ...differingStates(ready).map(({ nodes, message }) => error(nodes, message, action)),
    ...findingsOfWarnings(evidence, ['STATE_DIFFERS'], { severity: 'warning', action }),
    ...ready
      .filter(({ rejoining }) => typeof rejoining === 'string')
      .map(({ nodeId }) =>
        warning([nodeId], `${nodeId} has lost its data and not yet regained its vote`, 'Keep the other nodes running.'),
      ),
  ];
}

export function checkVersions({ visits, nodes, newest }: Evidence): Finding[] {
  const members = visits.flatMap((visit) => visit.members).filter(({ reachable }) => reachable);
  const ofNodes = new Map([
    ...members.flatMap(({ id, version }) => (version === null ? [] : [[id, version] as const])),
    ...nodes.map(({ status }) => [status.nodeId, status.version] as const),
  ]);
  const builds = newest?.standby === undefined ? [...ofNodes] : buildsOf(newest);
  if (new Set(builds.map(([, version]) => version)).size > 1) {
    const list = builds.map(([id, version]) => `${id} runs ${version}`).join(', ');
    return [
      warning(
        builds.map(([id]) => id),
        `builds differ: ${list}`,
        'Upgrade the older nodes one at a time, or roll the newer ones back.',
      ),
    ];
  }
  const leader = nodes.find(({ status }) => status.role === 'leader')?.status;
  const lagging = leader === undefined ? [] : laggingOf(leader);
  if (leader === undefined || lagging.length === 0) return [];
  return [
    warning(
      lagging,
      `the cluster version is ${leader.clusterVersion}; ${leader.supportedClusterVersion} waits for ${lagging.join(', ')}`,
      'To enable the new features, run every member upgraded and without LATCHKEY_MAX_CLUSTER_VERSION.',
    ),
  ];
}

export function checkClocks({ visits }: Evidence): Finding[] {
  const probed = visits.map(({ members }) =>
    members.flatMap(({ id, clockOffsetMs, roundTripMs }) =>
      clockOffsetMs === null ? [] : { id, offsetMs: clockOffsetMs, errorMs: (roundTripMs ?? 0) / 2 },
    ),
  );
  // The largest set has the best median. Among equals, probes are more exact than Date headers.
  const sets = [...probed, visits.flatMap(({ clock }) => clock ?? [])].sort((one, other) => other.length - one.length);
  return sets.map(skewedClocks).find((findings) => findings.length > 0) ?? [];
}

/** Compares with the median, so that the odd node is named whichever node was asked. */
function skewedClocks(readings: readonly ClockReading[]): Finding[] {
  const median = [...readings].sort((one, other) => one.offsetMs - other.offsetMs)[Math.floor(readings.length / 2)];
  if (median === undefined) return [];
  return readings.flatMap(({ id, offsetMs, errorMs }) => {
    const skewMs = offsetMs - median.offsetMs;
    if (Math.abs(skewMs) - errorMs - median.errorMs <= MAX_CLOCK_SKEW_MS) return [];
    return warning(
      [id],
      `the clock of ${id} is ${(Math.abs(skewMs) / 1_000).toFixed(1)} s ${skewMs > 0 ? 'ahead of' : 'behind'} ${median.id}`,
      'Synchronize the clocks with NTP. Locks stay safe, but timestamps and the expiry of tokens and certificates are off.',
    );
  });
}
