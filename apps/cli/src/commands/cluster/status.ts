import type { ProcessStatus, StatusResult } from '@latchkey/contracts';
import type { Command } from 'commander';
import { requestJson } from '../../client/http-client.js';
import { differingStates } from '../../client/differing-states.js';
import { describeProcessTolerance, oncePerNode } from '../../client/processes.js';
import { blamesStore, hasFailingStore, hasLostData, readinessOf } from '../../client/readiness.js';
import { ServiceError } from '../../client/service-error.js';
import { surveyMembers } from '../../client/survey.js';
import { CliError, messageOf } from '../../cli-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { formatTable } from '../../output/table.js';
import { globalOptions, type GlobalOptions } from '../../client/global-options.js';
import { statusNotes } from './status-notes.js';

const WRITE_TEST_PATIENCE_MS = 2_000;
const WAITING_PHASES: readonly unknown[] = ['starting', 'admitting', 'rejoining'];

/** One endpoint's answer. */
type EndpointStatus = {
  readonly endpoint: string;
  readonly status: StatusResult | null;
  readonly error: string | null;
  /** A node responds, even if it gives no status. */
  readonly running: boolean;
  /** It runs but takes no part in the cluster yet, so its role, term and revision do not describe its store. */
  readonly waiting: boolean;
  /** The reason that `/readyz` gives. */
  readonly notReady: string | null;
  readonly isStandby?: boolean;
};

export function addStatusCommand(program: Command, output: Output): void {
  program
    .command('status')
    .summary('show every node and the leader')
    .description('Shows the status of each endpoint. Exits with 3 if none is reachable or there is no leader.')
    .action(async (_flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const statuses = await Promise.all(options.endpoints.map((endpoint) => statusOf(endpoint, options)));
      const leaderId = newestLeader(statuses);
      if (options.json) output.json({ leaderId, endpoints: statuses });
      else showTables(statuses, output);
      if (!options.json) for (const note of notesOf(statuses)) output.note(note);
      if (leaderId === null) throw new CliError(EXIT_CODE.unavailable, noLeaderMessage(statuses));
    });
}

async function statusOf(endpoint: string, options: GlobalOptions): Promise<EndpointStatus> {
  const [report, readiness, members] = await Promise.all([
    reportOf(endpoint, options),
    readinessOf(endpoint, options),
    surveyMembers(endpoint, options, WRITE_TEST_PATIENCE_MS).catch(() => []),
  ]);
  // These include the results of the test write and of the standbys' logins.
  const { warnings, standby } = members.find(({ id }) => id === report.status?.nodeId)?.report?.status ?? {};
  return {
    endpoint,
    ...report,
    ...(report.status !== null &&
      warnings !== undefined && { status: { ...report.status, warnings, ...(standby && { standby }) } }),
    running: report.status !== null || readiness !== null,
    waiting: report.status === null ? readiness !== null : isWaiting(report.status),
    notReady: null,
    ...readiness,
  };
}

function reportsOf(statuses: readonly EndpointStatus[]): StatusResult[] {
  return oncePerNode(statuses.flatMap(({ status }) => (status === null ? [] : { status }))).map(({ status }) => status);
}

function isWaiting(status: StatusResult): boolean {
  return 'phase' in status && WAITING_PHASES.includes(status.phase);
}

async function reportOf(endpoint: string, options: GlobalOptions): Promise<Pick<EndpointStatus, 'status' | 'error'>> {
  try {
    const answer = await requestJson({ ...options, endpoints: [endpoint] }, { method: 'GET', path: '/v1/status' });
    if (!Array.isArray(answer['members'])) return { status: null, error: `${endpoint} is not a Latchkey node` };
    // The wire contract of /v1/status.
    return { status: answer as StatusResult, error: null };
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    if (error.code === 'UNAUTHENTICATED' || error.code === 'PERMISSION_DENIED') throw error;
    return { status: null, error: messageOf(error) };
  }
}

/** Notes below the table. It shows a node with an untrusted certificate as unreachable, which alone would suggest a network fault. */
function showTables(statuses: readonly EndpointStatus[], output: Output): void {
  const merged = rowsOf(statuses);
  // A script may look for the row of its endpoint.
  const rows = process.stdout.isTTY ? merged : statuses;
  if (rows.length > merged.length)
    output.note('With standbys, each endpoint answers for the one active process, so their rows show the same leader.');
  output.line([statusText(rows), ...reportsOf(statuses).flatMap(processesText)].join('\n\n'));
}

function notesOf(statuses: readonly EndpointStatus[]): string[] {
  const reports = reportsOf(statuses);
  // Without any report, the command's error says why.
  const errors = reports.length === 0 ? [] : statuses.flatMap(({ error }) => error ?? []);
  const waiting = statuses.flatMap(({ endpoint, status, error, running, notReady }) => {
    const name = status === null || status.standby !== undefined ? endpoint : status.nodeId;
    if (notReady !== null) return `${name} is running, but not ready: ${notReady}`;
    return running && error !== null ? `${endpoint} is running, but gave no status: ${error}` : [];
  });
  const ready = statuses.flatMap(({ status, notReady }) => (notReady === null ? (status ?? []) : []));
  const diverged = differingStates(ready).map(({ message }) => `Warning: ${message}`);
  const unloaded = reports.some(isWaiting)
    ? ['A waiting node shows no term or revision, but its store may still hold data.']
    : [];
  return [
    ...errors.filter((error) => /certificate|TLS/.test(error)),
    ...waiting,
    ...unloaded,
    ...diverged,
    ...statusNotes(reports),
  ];
}

/** Nodes may disagree for a moment; the newest term is right. */
function newestLeader(statuses: readonly EndpointStatus[]): string | null {
  let newest: StatusResult | null = null;
  for (const { status } of statuses) {
    if (status !== null && status.leaderId !== null && status.term > (newest?.term ?? -1)) newest = status;
  }
  return newest?.leaderId ?? null;
}

function noLeaderMessage(statuses: readonly EndpointStatus[]): string {
  if (statuses.some(({ status, isStandby }) => isStandby === true || status?.standby !== undefined))
    return 'no leader: no process serves at these endpoints; check the database, and run "latchkey doctor"';
  const failing = statuses
    .filter(({ status, notReady }) => blamesStore(notReady) || (status !== null && hasFailingStore(status)))
    .map(({ status, endpoint }) => status?.nodeId ?? endpoint);
  if (failing.length > 0) return `no leader: the store of ${failing.join(', ')} is failing`;
  const emptied = statuses.filter(({ notReady }) => hasLostData(notReady));
  if (emptied.length > 0) {
    const names = emptied.map(({ status, endpoint }) => status?.nodeId ?? endpoint).join(', ');
    return `no leader: ${names} lost data and cannot vote; if the others are no majority, see "Recovering from a lost majority" in docs/operate/backup.md`;
  }
  if (statuses.some(({ notReady }) => notReady?.includes('first start') === true))
    return 'no leader: the nodes wait for their peers; the first start of a cluster needs all initial members';
  const running = statuses.filter((each) => each.running);
  if (running.length > 1 && running.every(({ notReady }) => notReady?.startsWith('no peer is connected') === true))
    return 'no leader: the nodes run, but do not connect to each other; their logs say why';
  if (statuses.some(({ status, notReady }) => status !== null || notReady !== null))
    return 'no leader: the cluster has no quorum or an election is in progress';
  return statuses[0]?.error ?? 'no endpoint is reachable';
}

/** With standbys, every endpoint answers as the same node. A row for each would look like several leaders, so those that agree share one. */
function rowsOf(statuses: readonly EndpointStatus[]): EndpointStatus[] {
  const rows = new Map<unknown, EndpointStatus>();
  for (const each of statuses) {
    const { standby, clusterId, historyId, nodeId, role, term } = each.status ?? {};
    const key = standby === undefined ? each : JSON.stringify([clusterId, historyId, nodeId, role, term, each.waiting]);
    const row = rows.get(key);
    rows.set(key, row === undefined ? each : { ...row, endpoint: `${row.endpoint},${each.endpoint}` });
  }
  return [...rows.values()];
}

function statusText(statuses: readonly EndpointStatus[]): string {
  const number = (value: number | undefined): string => (value === undefined ? '-' : String(value));
  const active = ({ status, waiting }: EndpointStatus): StatusResult | null => (waiting ? null : status);
  return formatTable<EndpointStatus>(
    [
      { heading: 'NODE', cell: ({ status }) => status?.nodeId ?? '?' },
      { heading: 'ROLE', cell: ({ status, waiting }) => (waiting ? 'waiting' : (status?.role ?? 'unreachable')) },
      { heading: 'ENDPOINT', cell: ({ endpoint }) => endpoint },
      { heading: 'TERM', cell: (each) => number(active(each)?.term), align: 'right' },
      { heading: 'APPLIED', cell: (each) => number(active(each)?.appliedIndex), align: 'right' },
      { heading: 'REVISION', cell: (each) => number(active(each)?.revision), align: 'right' },
      { heading: 'PEERS', cell: ({ status }) => connectedPeers(status), align: 'right' },
      { heading: 'STATE HASH', cell: (each) => active(each)?.stateHash ?? '-' },
    ],
    statuses,
  );
}

function connectedPeers(status: StatusResult | null): string {
  if (status === null) return '-';
  const peers = status.members.filter((member) => member.id !== status.nodeId);
  return `${peers.filter((peer) => peer.connected).length}/${peers.length}`;
}

function processesText({ standby }: StatusResult): string[] {
  if (standby === undefined) return [];
  const table = formatTable<ProcessStatus>(
    [
      { heading: 'PROCESS', cell: ({ name }) => name },
      { heading: 'ROLE', cell: ({ role }) => role },
      { heading: 'VERSION', cell: ({ version }) => version },
      { heading: 'STATE', cell: processState },
    ],
    standby.processes,
  );
  return [table, printable(describeProcessTolerance(standby))];
}

function processState({ role, problem, reachesActive }: ProcessStatus): string {
  if (problem !== null) return problem;
  if (role === 'active') return 'serves';
  return reachesActive ? 'can take over' : 'can take over, but cannot reach the active process';
}
