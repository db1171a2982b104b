import type { AuditResult } from '@latchkey/contracts';
import { Button, Group, TextInput } from '@mantine/core';
import { useDebouncedState } from '@mantine/hooks';
import { useState, type ReactNode } from 'react';
import { useAuth, useLive } from '../api/queries.js';
import { DataTable } from '../components/data-table.js';
import { Loaded } from '../components/loaded.js';
import { Empty, Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { Tag } from '../components/tones.js';
import { formatTime } from '../format.js';

const PAGE_SIZE = 50;

export function AuditPage(): ReactNode {
  const { enabled, admin } = useAuth().data ?? {};
  const [action, setAction] = useState('');
  const [identity, setIdentity] = useDebouncedState('', 150);
  const [namespace, setNamespace] = useDebouncedState('', 150);
  if (enabled === true && admin !== true)
    return (
      <Panel title="Entries">
        <Empty title="The audit log needs the admin permission">Sign in with an admin token to read it.</Empty>
      </Panel>
    );
  const filters = (
    <>
      <TextInput
        aria-label="Identity"
        placeholder="Identity"
        onChange={(event) => setIdentity(event.target.value.trim())}
      />
      <TextInput
        aria-label="Namespace"
        placeholder="Namespace"
        onChange={(event) => setNamespace(event.target.value.trim())}
      />
      <SearchBox label="Action starts with" onSearch={setAction} />
    </>
  );
  return (
    <Panel title="Entries" actions={filters}>
      <Entries key={`${identity}\n${namespace}\n${action}`} {...{ identity, namespace, action }} />
    </Panel>
  );
}

function Entries(filter: Readonly<Record<'identity' | 'namespace' | 'action', string>>): ReactNode {
  const [cursors, setCursors] = useState<readonly number[]>([]);
  const query = useLive<AuditResult>('audit', { ...filter, before: cursors.at(-1), limit: PAGE_SIZE });
  const empty =
    useAuth().data?.enabled === true ? (
      <Empty title="No entries" />
    ) : (
      <Empty title="No entries" command="latchkey auth enable">
        With authentication on, the cluster records who changed what.
      </Empty>
    );
  return (
    <Loaded query={query}>
      {({ entries, more }) => (
        <>
          {entries.length === 0 ? (
            empty
          ) : (
            <DataTable
              label="Audit log"
              rows={entries}
              keyOf={({ id }) => id}
              columns={{
                Time: ({ atMs }) => formatTime(atMs),
                Identity: ({ identity, onBehalfOf }) => (
                  <span className="wrap">{onBehalfOf === undefined ? identity : `${onBehalfOf}, by roll-out`}</span>
                ),
                Action: ({ action }) => <Tag tone="plain">{action}</Tag>,
                Target: ({ target }) => target && <span className="mono wrap">{target}</span>,
                Detail: ({ detail }) => detail && <span className="wrap">{detail}</span>,
                Revision: ({ revision }) => revision,
              }}
            />
          )}
          {(more || cursors.length > 0) && (
            <Group justify="end" gap="xs">
              <Button
                variant="default"
                size="xs"
                disabled={cursors.length === 0}
                onClick={() => setCursors(cursors.slice(0, -1))}
              >
                Newer
              </Button>
              <Button
                variant="default"
                size="xs"
                disabled={!more}
                onClick={() => setCursors([...cursors, entries.at(-1)?.id ?? 0])}
              >
                Older
              </Button>
            </Group>
          )}
        </>
      )}
    </Loaded>
  );
}
