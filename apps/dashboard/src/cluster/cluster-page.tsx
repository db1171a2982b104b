import type { ActivityResult, ClusterHealthResult, MemberHealth, StatusResult } from '@latchkey/contracts';
import { Paper, Progress, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { ownMember, useCluster, useLive } from '../api/queries.js';
import { DataTable } from '../components/data-table.js';
import { Loaded } from '../components/loaded.js';
import { Panel } from '../components/panel.js';
import { Notice, Tag } from '../components/tones.js';
import { formatBytes, formatCount } from '../format.js';
import { ProblemsPanel } from '../problems/problems-panel.js';
import { MAX_HEALTHY_LAG_ENTRIES } from '../shell/freshness.js';
import { Chart, type Series } from './chart.js';
import { Processes, TakeoverNotice } from './processes.js';
import { WINDOW_MS } from './windowed.js';

const THROUGHPUT: readonly Series[] = [
  { field: 'writesPerSecond', label: 'Writes', color: '#5c7cfa' },
  { field: 'grantsPerSecond', label: 'Lock grants', color: '#0ca678' },
];
const LATENCY: readonly Series[] = [
  { field: 'commitMeanMs', label: 'Commit', color: '#5c7cfa' },
  { field: 'commitMaxMs', label: 'Slowest', color: '#e67700' },
  { field: 'diskMeanMs', label: 'Disk', color: '#0ca678' },
];

export function ClusterPage(): ReactNode {
  const cluster = useCluster();
  const activity = useLive<ActivityResult>('browse/activity');
  const status = ownMember(cluster.data)?.report?.status;
  const source = activity.data && (
    <Text size="xs" c="dimmed">
      Measured on {activity.data.nodeId}, over {formatDuration(WINDOW_MS)}
    </Text>
  );
  return (
    <>
      <ProblemsPanel />
      {cluster.data && status && <Summary members={cluster.data.members} status={status} />}
      <div className="charts">
        <Panel title="Throughput" actions={source}>
          <Loaded query={activity}>{({ samples }) => <Chart samples={samples} series={THROUGHPUT} unit="/s" />}</Loaded>
        </Panel>
        <Panel title="Write latency" actions={source}>
          <Loaded query={activity}>{({ samples }) => <Chart samples={samples} series={LATENCY} unit=" ms" />}</Loaded>
        </Panel>
      </div>
      {status?.standby ? (
        <Processes {...status.standby} />
      ) : (
        <Panel title="Members">
          <Loaded query={cluster}>{(data) => <Members {...data} />}</Loaded>
        </Panel>
      )}
    </>
  );
}

type SummaryProps = { readonly members: readonly MemberHealth[]; readonly status: StatusResult };

function Summary({ members, status }: SummaryProps): ReactNode {
  const { state = 'ok', quotaBytes = 0, dataBytes = 0, keyCount = 0 } = status.quota ?? {};
  const { laggingMembers = [], supportedClusterVersion = 0, standby } = status;
  const held = standby?.processes.filter(({ maxClusterVersion }) => maxClusterVersion < supportedClusterVersion);
  const lagging = held?.length ? held.map(({ name }) => name) : laggingMembers;
  const responding =
    standby?.processes.map(({ liveness }) => liveness === 'live') ?? members.map(({ reachable }) => reachable);
  const problems = members.flatMap(({ id, report }) =>
    (report?.status.warnings ?? []).map(({ message }) => (standby ? message : `${id}: ${message}`)),
  );
  if (standby && typeof members[0]?.report?.notReady === 'string') problems.unshift(members[0].report.notReady);
  const quotaTone = state === 'warning' ? 'warn' : 'bad';
  return (
    <>
      {state !== 'ok' && (
        <Notice tone={quotaTone} title={state === 'warning' ? 'The quota is nearly full' : 'The quota is exceeded'}>
          Above the quota, writes that add data are refused. Delete keys, purge history, or raise LATCHKEY_QUOTA_BYTES.
        </Notice>
      )}
      {laggingMembers.length > 0 && (
        <Notice tone="warn" title="The upgrade is not finished">
          Cluster version {status.supportedClusterVersion} is waiting for {lagging.join(', ')}.
        </Notice>
      )}
      {problems.length > 0 && (
        <Notice tone="warn" title={`${standby ? 'The active process' : 'A member'} needs attention`}>
          {problems.join('. ')}
        </Notice>
      )}
      {standby && <TakeoverNotice {...standby} />}
      <div className="tiles">
        {standby ? (
          <Tile
            label="Process failures tolerated"
            value={String(standby.toleratedProcessFailures)}
            note="A database failure is not tolerated"
          />
        ) : (
          <Tile label="Leader" value={status.leaderId ?? 'None'} note={`Term ${status.term}`} />
        )}
        <Tile
          label={standby ? 'Processes live' : 'Members reachable'}
          value={`${responding.filter(Boolean).length} of ${responding.length}`}
          note={`Cluster ${status.clusterId}`}
        />
        <Tile label="Keys" value={formatCount(keyCount)} note={`Revision ${status.revision}`} />
        <Tile
          label="Storage"
          value={formatBytes(dataBytes)}
          note={quotaBytes === 0 ? 'No quota' : `Quota ${formatBytes(quotaBytes)}`}
        >
          {quotaBytes > 0 && (
            <Progress
              mt={6}
              size="sm"
              aria-label="Quota used"
              value={Math.min(100, Math.ceil((100 * dataBytes) / quotaBytes))}
              color={`var(--${state === 'ok' ? 'accent' : quotaTone})`}
            />
          )}
        </Tile>
      </div>
    </>
  );
}

type TileProps = {
  readonly label: string;
  readonly value: string;
  readonly note: string;
  readonly children?: ReactNode;
};

function Tile({ label, value, note, children }: TileProps): ReactNode {
  return (
    <Paper withBorder p="md" role="group" aria-label={label} className="wrap">
      <Text size="xs" c="dimmed" fw={600}>
        {label}
      </Text>
      <Text fz={26} fw={600}>
        {value}
      </Text>
      <Text size="xs" c="dimmed">
        {note}
      </Text>
      {children}
    </Paper>
  );
}

function Members({ members, leaderId, peerScheme }: ClusterHealthResult): ReactNode {
  return (
    <DataTable
      label="Members"
      rows={members}
      keyOf={({ id }) => id}
      columns={{
        Node: ({ id }) => <b>{id}</b>,
        Role: ({ id, role, report }) =>
          id === leaderId ? <Tag tone="accent">leader</Tag> : <Tag tone="plain">{report?.status.role ?? role}</Tag>,
        Health: (member) => <Health {...member} />,
        Lag: ({ lagEntries: lag }) => (lag === null ? null : `${formatCount(lag)} ${lag === 1 ? 'entry' : 'entries'}`),
        'Disk write': ({ report }) => (report?.disk.writes ? formatDuration(report.disk.meanMs) : null),
        Version: ({ version }) => version,
        'Peer address': ({ peerUrl }) => (
          <span className="mono">{peerScheme ? peerUrl?.replace(/^https?(?=:)/, peerScheme) : peerUrl}</span>
        ),
      }}
    />
  );
}

function Health({ reachable, report, lagEntries }: MemberHealth): ReactNode {
  if (!reachable) return <Tag tone="bad">unreachable</Tag>;
  if (typeof report?.notReady === 'string')
    return (
      <>
        <Tag tone="warn">not ready</Tag> <span className="wrap">{report.notReady}</span>
      </>
    );
  const warnings = report?.status.warnings ?? [];
  if (warnings.length > 0)
    return (
      <>
        <Tag tone="warn">warning</Tag> <span className="wrap">{warnings.map(({ message }) => message).join('. ')}</span>
      </>
    );
  if (report === null) return <Tag tone="plain">connected</Tag>;
  return (lagEntries ?? 0) > MAX_HEALTHY_LAG_ENTRIES ? <Tag tone="warn">lagging</Tag> : <Tag tone="good">healthy</Tag>;
}
