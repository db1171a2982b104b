import type { SessionSummary } from '@latchkey/contracts';
import { Button, Group, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { useAuth } from '../api/queries.js';
import { request } from '../api/request.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { DataTable } from '../components/data-table.js';
import { Listing } from '../components/listing.js';
import { NameLink } from '../components/name-link.js';
import { Empty, Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { Tag } from '../components/tones.js';
import { formatCount } from '../format.js';
import { InstanceName } from '../instances/instance-name.js';
import { useRoute } from '../shell/route.js';

export function SessionsPage(): ReactNode {
  const { name } = useRoute();
  return <Sessions key={name} initialSearch={name} />;
}

function Sessions({ initialSearch }: { readonly initialSearch: string }): ReactNode {
  const [search, setSearch] = useState(initialSearch);
  const [ending, setEnding] = useState<SessionSummary | null>(null);
  const { enabled, admin } = useAuth().data ?? {};
  const empty = (
    <Empty title={admin === false ? 'No sessions of this identity' : 'No sessions'}>
      A client's session keeps its locks for as long as the client renews it.
    </Empty>
  );
  return (
    <Panel
      title="Sessions and leases"
      actions={<SearchBox label="Search sessions" initial={initialSearch} onSearch={setSearch} />}
    >
      <Listing<SessionSummary> path="sessions" search={search} empty={empty}>
        {(sessions) => (
          <DataTable
            label="Sessions"
            rows={sessions}
            keyOf={({ id }) => id}
            columns={{
              Id: ({ id }) => <span className="mono">{id}</span>,
              Instance: ({ id, instance }) => instance && <InstanceName {...instance} lease={id} />,
              ...(enabled === true
                ? { Identity: ({ identity }: SessionSummary) => identity && <span className="wrap">{identity}</span> }
                : {}),
              'Time to live': ({ ttlMs }) => formatDuration(ttlMs),
              'Holds or waits for': ({ keys, keyCount }) =>
                keyCount === 0 ? null : (
                  <Group gap="4px 1rem">
                    {keys.map((key) => (
                      <LeasedKey key={key} fullKey={key} />
                    ))}
                    {keyCount > keys.length && (
                      <Text size="xs" c="dimmed">
                        {formatCount(keyCount - keys.length)} more
                      </Text>
                    )}
                  </Group>
                ),
              Action: (session) => (
                <Button
                  size="compact-sm"
                  variant="default"
                  aria-label={`End session ${session.id}`}
                  onClick={() => setEnding(session)}
                >
                  End…
                </Button>
              ),
            }}
          />
        )}
      </Listing>
      {ending && <EndDialog session={ending} onClose={() => setEnding(null)} />}
    </Panel>
  );
}

type EndDialogProps = { readonly session: SessionSummary; readonly onClose: () => void };

function EndDialog({ session, onClose }: EndDialogProps): ReactNode {
  return (
    <ConfirmDialog
      title={`End session ${session.id}?`}
      confirmLabel="End session"
      action={() => request(`leases/${session.id}`, { method: 'DELETE' })}
      onClose={onClose}
    >
      {session.instance && <InstanceName {...session.instance} lease={session.id} />}
      <Text c="dimmed">
        It loses all of its locks, places in queues, leaderships and keys. Its process goes on, may still be working,
        and can open a new session.
      </Text>
    </ConfirmDialog>
  );
}

function LeasedKey({ fullKey }: { readonly fullKey: string }): ReactNode {
  const [, kind = 'key', name] = /^(lock|election)s\/(.+)\/[^/]+$/s.exec(fullKey) ?? [];
  return (
    <Group gap={6} wrap="nowrap">
      <Tag tone="plain">{kind}</Tag>
      {name === undefined ? <span className="mono wrap">{fullKey}</span> : <NameLink page={`${kind}s`} name={name} />}
    </Group>
  );
}
