import { formatDuration } from '@latchkey/text';
import type { StorageKind } from '../cluster/cluster-description.js';
import { shellWord } from '../output/shell-word.js';
import { formatTable } from '../output/table.js';
import { describeExit } from './cluster-supervisor.js';
import { needsToken, type ClusterView } from './cluster-view.js';
import type { NodeState } from './cluster-state.js';
import type { LogNotice } from './log-notices.js';
import type { NodeDeath } from './supervised-node.js';

export type ReadyCluster = {
  readonly nodes: readonly NodeState[];
  readonly view: ClusterView;
  readonly tookMs: number;
  readonly dataRoot: string;
  readonly storage: string;
  /** True if clients need no `--endpoints`. */
  readonly onDefaultPorts: boolean;
  /** Both are set for a secure cluster. */
  readonly credentials: { readonly caFile: string | undefined; readonly tokenFile: string | undefined };
};

/** The output of `up`: lines of text, or one JSON object per line. */
export type UpReport = {
  progress(message: string): void;
  ready(cluster: ReadyCluster): void;
  notice(id: string, notice: LogNotice): void;
  died(death: NodeDeath): void;
  stopped(storage: StorageKind | null): void;
};

type Write = (line: string) => void;

export function humanReport(write: Write): UpReport {
  return {
    progress: (message) => write(message),
    ready: (cluster) => write(readyText(cluster)),
    notice: (id, { level, message }) => write(`  ${id} ${level}: ${message}`),
    died: (death) => write(`  ${deathText(death)}`),
    stopped: (storage) => write(storage === 'memory' ? 'stopped; nothing is kept' : 'stopped; the data is kept'),
  };
}

function deathText({ id, exit, reason, restartInMs, removed }: NodeDeath): string {
  if (removed) return `${id} was removed from the cluster; it stays down`;
  const why = exit.signal !== null || reason === null ? '' : ` (${reason})`;
  const next =
    restartInMs === null
      ? 'not restarting it: memory storage has lost its Raft state'
      : `restarting in ${formatDuration(restartInMs)}`;
  return `${id} ${describeExit(exit)}${why}; ${next}`;
}

function readyText(cluster: ReadyCluster): string {
  const { nodes, view, dataRoot } = cluster;
  const table = formatTable<NodeState>(
    [
      { heading: 'NODE', cell: (node) => node.id },
      { heading: 'ROLE', cell: (node) => roleOf(node, view) },
      { heading: 'CLIENT URL', cell: (node) => node.clientUrl },
      { heading: 'PID', cell: (node) => String(node.process?.pid ?? '-'), align: 'right' },
    ],
    nodes,
  );
  const where = cluster.onDefaultPorts ? '' : `--endpoints ${nodes.map((node) => node.clientUrl).join(',')} `;
  // The path of this program works in any folder. npx would run another project's package where ours is not installed.
  const latchkey = `node ${shellWord(String(process.argv[1]))}`;
  const memory =
    cluster.storage === 'memory'
      ? ['', 'STORAGE IS MEMORY: nothing survives a stop, and a node that dies stays down.']
      : [];
  return [
    '',
    indent(table),
    '',
    `Leader is ${view.leaderId ?? 'not known'}; ready after ${formatDuration(cluster.tookMs)}. Data and logs: ${dataRoot}`,
    `Dashboard: ${dashboardUrl(nodes)}`,
    ...accessNotes(cluster),
    ...memory,
    '',
    'Try, in another terminal:',
    ...credentialExports(cluster),
    `  ${latchkey} ${where}status`,
    `  ${latchkey} ${where}lock demo -- sh -c 'echo "fencing token $LATCHKEY_FENCING_TOKEN"; sleep 3'`,
    `  ${latchkey} ${where}config set payments/limits/max 100`,
    '',
    'Ctrl-C stops everything.',
  ].join('\n');
}

function accessNotes({ view, credentials: { caFile, tokenFile } }: ReadyCluster): string[] {
  const trust = caFile === undefined ? [] : [`  Your browser warns of its certificate unless it trusts ${caFile}`];
  if (needsToken(view))
    return [
      ...trust,
      '',
      'Authentication is on, and "up" has no valid token. Set LATCHKEY_TOKEN to your own.',
      'A restored cluster takes the tokens of the original, not a new one.',
      'If they are lost, restart "up" once with a new random token of 32 characters or more in LATCHKEY_RECOVERY_TOKEN, and use that.',
    ];
  return tokenFile === undefined ? trust : [`  Sign in with the admin token in ${tokenFile}`, ...trust];
}

function credentialExports({ view, credentials: { caFile, tokenFile } }: ReadyCluster): string[] {
  const variables = { LATCHKEY_CA: caFile, LATCHKEY_TOKEN_FILE: needsToken(view) ? undefined : tokenFile };
  return Object.entries(variables).flatMap(([name, path]) =>
    path === undefined ? [] : `  export ${name}=${shellWord(path)}`,
  );
}

function dashboardUrl(nodes: readonly NodeState[]): string {
  return `${(nodes.find(({ process }) => process !== null) ?? nodes[0])?.clientUrl}/ui/`;
}

function roleOf({ id, process }: NodeState, view: ClusterView): string {
  if (process === null) return 'down';
  return id === view.leaderId ? 'leader' : (view.nodes.get(id)?.role ?? 'unknown');
}

function indent(text: string): string {
  return text.replace(/^/gm, '  ');
}

export function jsonReport(write: Write): UpReport {
  const event = (name: string, fields: Readonly<Record<string, unknown>>): void =>
    write(JSON.stringify({ event: name, ...fields }));
  return {
    progress: (message) => event('progress', { message }),
    ready: ({ nodes, view, tookMs, dataRoot, storage, credentials }) =>
      event('ready', {
        leaderId: view.leaderId,
        tookMs: Math.round(tookMs),
        data: dataRoot,
        storage,
        nodes,
        dashboard: dashboardUrl(nodes),
        ...credentials,
        ...(needsToken(view) ? { tokenFile: undefined, needsToken: true } : {}),
      }),
    notice: (id, notice) => event('notice', { node: id, ...notice }),
    died: ({ id, exit, reason, restartInMs, removed }) =>
      event('died', { node: id, ...exit, reason, restartInMs, removed }),
    stopped: () => event('stopped', {}),
  };
}
