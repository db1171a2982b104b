import type { ReaderStatus } from '@latchkey/contracts';
import { Group, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { DataTable } from '../components/data-table.js';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { Empty, Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { Tag } from '../components/tones.js';
import { formatCount } from '../format.js';
import { InstanceName, LabelList, matchesInstance } from '../instances/instance-name.js';
import { readersOfKeys } from '../rollouts/rollouts-api.js';
import type { Workspace } from './workspace.js';

const PAGE_SIZE = 25;
/** In the order of the table. */
const STATES = ['rejected', 'behind', 'canary', 'current'] as const;
const TONES = { rejected: 'bad', behind: 'warn', canary: 'accent', current: 'good' } as const;

export function ReadersTab({
  workspace: { readers, namespace, settings },
}: {
  readonly workspace: Workspace;
}): ReactNode {
  const [search, setSearch] = useState('');
  const sought = search.toLowerCase();
  const keys = [...(settings.data?.entries.keys() ?? [])].filter(
    (key) => sought !== '' && `${namespace}/${key}`.toLowerCase().includes(sought),
  );
  return (
    <Panel
      title="Who runs which setting"
      actions={<SearchBox label="Search instances, keys, states" onSearch={setSearch} />}
    >
      <Loaded query={readers}>
        {({ instances }) =>
          instances.length === 0 ? (
            <Empty title={`No instance reports on ${namespace}`}>
              An SDK client appears here while it has a live value of this namespace.
            </Empty>
          ) : (
            <ReaderTable readers={instances} search={sought} keys={keys} />
          )
        }
      </Loaded>
    </Panel>
  );
}

function ReaderTable({
  readers,
  search,
  keys,
}: {
  readonly readers: readonly ReaderStatus[];
  readonly search: string;
  /** Those that match the search. */
  readonly keys: readonly string[];
}): ReactNode {
  const ofKeys = new Set(readersOfKeys(readers, keys));
  const found = readers.filter((reader) => {
    const { path, namespaces, revision, writeRevision = revision, state, reason } = reader;
    return ofKeys.has(reader) || matchesInstance(reader, search, [path, ...namespaces, writeRevision, state, reason]);
  });
  const groups = STATES.map((state) => ({ state, members: found.filter((reader) => reader.state === state) }));
  if (found.length === 0) return <Empty title="No matches" />;
  return (
    <>
      <Group gap="xs">
        {groups.map(
          ({ state, members }) =>
            members.length > 0 && (
              <Tag key={state} tone={TONES[state]}>
                {formatCount(members.length)} {state}
              </Tag>
            ),
        )}
      </Group>
      <Paged key={search} items={groups.flatMap(({ members }) => members)} size={PAGE_SIZE}>
        {(page) => (
          <DataTable
            label="Readers"
            rows={page}
            // An instance may read one path twice.
            keyOf={(reader) => page.indexOf(reader)}
            columns={{
              Instance: (reader) => <InstanceName {...reader} />,
              Labels: ({ labels }) => <LabelList labels={labels} />,
              Reads: ({ path, namespaces }) => (
                <>
                  <Text className="mono wrap" miw="6rem">
                    {path || '(everything)'}
                  </Text>
                  {namespaces.length > 1 && (
                    <Text size="xs" c="dimmed" className="wrap">
                      in the layers {namespaces.join(', ')}
                    </Text>
                  )}
                </>
              ),
              'Runs revision': ({ revision, writeRevision = revision }) => writeRevision || null,
              State: ({ state }) => <Tag tone={TONES[state]}>{state}</Tag>,
              Reason: ({ reason }) =>
                reason && (
                  <Text className="wrap" miw="10rem" maw={420}>
                    {reason}
                  </Text>
                ),
            }}
          />
        )}
      </Paged>
    </>
  );
}
