import type { GroupStatus } from '@latchkey/job-status';
import { Group, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { ownMember, useAuth, useCluster } from '../api/queries.js';
import { DataTable } from '../components/data-table.js';
import { Loaded } from '../components/loaded.js';
import { NameLink } from '../components/name-link.js';
import { Empty, Panel } from '../components/panel.js';
import { Notice } from '../components/tones.js';
import { useRoute } from '../shell/route.js';
import { CronPanel } from './cron-panel.js';
import { GroupPanel } from './group-panel.js';
import { useGroups } from './job-queries.js';
import { Shares } from './shares.js';
import { StateTag } from './state-tag.js';

const COLUMNS: Readonly<Record<string, (group: GroupStatus) => ReactNode>> = {
  Group: ({ name }) => <NameLink page="jobs" name={name} />,
  Members: ({ members }) => members.length,
  Shares: (group) => <Shares group={group} />,
  Partitions: ({ counts, problems }) => (
    <Group gap={6}>
      {Object.entries(counts).map(([state, count]) => (
        <StateTag key={state} state={state} count={count} />
      ))}
      {problems.length > 0 && (
        <Text c="var(--warn)" className="wrap" lineClamp={3}>
          {problems.join('; ')}
        </Text>
      )}
    </Group>
  ),
};

export function JobsPage(): ReactNode {
  const query = useGroups();
  const route = useRoute();
  const selected = query.data?.find(({ name }) => name === route.name);
  const isFull = ownMember(useCluster().data)?.report?.status.quota?.state === 'exceeded';
  return (
    <>
      {useAuth().data?.admin === false && <Text c="dimmed">This page shows only what your roles can read.</Text>}
      {isFull && <Notice tone="bad" title="The cluster is over its quota, so no partition moves and no job starts" />}
      <Panel title="Partition groups">
        <Loaded query={query}>
          {(groups) =>
            groups.length === 0 ? (
              <Empty title="No partition groups">Share work with latchkey.partitions or @Partitioned.</Empty>
            ) : (
              <DataTable label="Partition groups" rows={groups} keyOf={({ name }) => name} columns={COLUMNS} />
            )
          }
        </Loaded>
      </Panel>
      {selected && <GroupPanel key={selected.name} group={selected} />}
      <CronPanel />
    </>
  );
}
