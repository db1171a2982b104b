import type { GroupStatus } from '@latchkey/job-status';
import { Group, Progress } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { DataTable } from '../components/data-table.js';
import { Paged } from '../components/listing.js';
import { NameLink } from '../components/name-link.js';
import { Empty, Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { InstanceName } from '../instances/instance-name.js';
import { StateTag } from './state-tag.js';

const PAGE_SIZE = 10;

export function GroupPanel({ group: { name, members, partitions } }: { readonly group: GroupStatus }): ReactNode {
  const [search, setSearch] = useState('');
  const found = partitions.filter((each) => each.name.includes(search) || each.state === search);
  const memberName = (id: string | null): ReactNode => {
    const instance = members.find((each) => each.id === id)?.instance;
    return id !== null && (instance ? <InstanceName {...instance} lease={id} /> : id);
  };
  return (
    <Panel title={`Group ${name}`} actions={<SearchBox label="Search partitions" onSearch={setSearch} />}>
      <Paged items={members} size={PAGE_SIZE}>
        {(page) => (
          <DataTable
            label="Members"
            rows={page}
            keyOf={({ id }) => id}
            columns={{
              Member: ({ id }) => memberName(id),
              Share: ({ share }) => (
                <Group gap="xs" wrap="nowrap">
                  <Progress w={100} aria-label="Share" value={(100 * share) / Math.max(1, partitions.length)} />
                  {share}
                </Group>
              ),
              State: ({ state, isCoordinator }) => state + (isCoordinator ? ', coordinator' : ''),
              Session: ({ id }) => <NameLink page="sessions" name={id} />,
            }}
          />
        )}
      </Paged>
      {found.length === 0 && <Empty title={search === '' ? 'No partitions' : 'No matches'} />}
      <Paged key={search} items={found} size={PAGE_SIZE}>
        {(page) => (
          <DataTable
            label="Partitions"
            rows={page}
            keyOf={(each) => each.name}
            columns={{
              Partition: (each) => <span className="mono wrap">{each.name}</span>,
              State: ({ state }) => <StateTag state={state} />,
              Owner: ({ owner }) => memberName(owner),
              'Moving to': ({ owner, assignee }) => owner !== assignee && memberName(assignee),
              Problem: ({ error }) => error && <span className="wrap">{error}</span>,
            }}
          />
        )}
      </Paged>
    </Panel>
  );
}
