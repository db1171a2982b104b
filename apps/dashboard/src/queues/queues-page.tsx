import type { QueueSummary, WireQueueSpace } from '@latchkey/contracts';
import { Anchor, Group, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { useAuth } from '../api/queries.js';
import { DataTable } from '../components/data-table.js';
import { Listing } from '../components/listing.js';
import { NameLink } from '../components/name-link.js';
import { Empty, Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { Tag } from '../components/tones.js';
import { counted, formatCount } from '../format.js';
import { useProblemsOf } from '../problems/use-problems.js';
import { hrefOf, useRoute } from '../shell/route.js';
import { Owner } from './owner.js';
import { Counting, QueueDrawer } from './queue-drawer.js';
import { WORDING } from './wording.js';

const PARTITIONS = 'partitions/';

export function QueuesPage({ space }: { readonly space: WireQueueSpace }): ReactNode {
  const [typed, setTyped] = useState('');
  const search = typed.trim();
  const { name: selected } = useRoute();
  const words = WORDING[space];
  const stuck = useProblemsOf(space === 'locks' ? 'lock' : 'election');
  // The members of a group queue for its locks in order to take over.
  const isStandby = (name: string): boolean => space === 'locks' && name.startsWith(PARTITIONS);
  const empty =
    useAuth().data?.admin === false ? (
      <Empty title={`No ${space} that your roles can read`} />
    ) : (
      <Empty title={words.none} command={words.example}>
        They appear here as soon as a client asks for one.
      </Empty>
    );
  return (
    <Panel
      title={words.list}
      actions={<SearchBox label={`Search ${space}`} onSearch={(_text, name) => setTyped(name)} />}
    >
      <Listing<QueueSummary>
        path={space}
        search={search}
        grouped={(space === 'locks' && search === '') || undefined}
        problemsFirst={space === 'locks' || undefined}
        empty={empty}
      >
        {(queues) => (
          <>
            <DataTable
              label={words.list}
              rows={queues}
              keyOf={({ name }) => name}
              columns={{
                Name: (queue) => <Name space={space} queue={queue} isStuck={stuck.has(queue.name)} />,
                [words.holder]: ({ holders: [first], holderCount }: QueueSummary) =>
                  first && (
                    <Group gap={6}>
                      <Owner {...first} />
                      {holderCount > 1 && <Text c="dimmed">and {formatCount(holderCount - 1)} more</Text>}
                    </Group>
                  ),
                [words.heldFor]: ({ holders: [first] }: QueueSummary) => first && formatDuration(first.elapsedMs),
                Queue: ({ name, waiterCount }) =>
                  waiterCount > 0 && (
                    <Tag tone={space === 'locks' && !isStandby(name) ? 'warn' : 'plain'}>
                      {formatCount(waiterCount)} {isStandby(name) ? 'on standby' : 'waiting'}
                    </Tag>
                  ),
                'Longest wait': ({ name, waiters: [first] }) =>
                  first && !isStandby(name) && formatDuration(first.elapsedMs),
                'Fencing token': ({ holders: [first] }) => first?.fencingToken,
              }}
            />
            {queues.some(({ waiterCount }) => waiterCount > 0) && <Counting space={space} />}
          </>
        )}
      </Listing>
      {search !== '' && (
        <Anchor size="sm" ta="center" className="wrap" href={hrefOf(space, typed)}>
          Open the history of “{typed}”
        </Anchor>
      )}
      {selected !== '' && <QueueDrawer key={selected} space={space} name={selected} />}
    </Panel>
  );
}

type NameProps = { readonly space: WireQueueSpace; readonly queue: QueueSummary; readonly isStuck: boolean };

function Name({ space, queue: { name, partitionCount }, isStuck }: NameProps): ReactNode {
  return (
    <>
      <NameLink page={space} name={name} /> {isStuck && <Tag tone="bad">{space === 'locks' ? 'stuck' : 'problem'}</Tag>}
      {partitionCount !== undefined && (
        <Anchor display="block" size="xs" href={hrefOf('jobs', name.slice(PARTITIONS.length))}>
          and {counted(partitionCount, 'partition')}
        </Anchor>
      )}
    </>
  );
}
