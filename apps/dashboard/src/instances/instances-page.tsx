import type { ResultOf } from '@latchkey/contracts';
import { Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import { LIVE, pollMsOfList, useAuth, useLive } from '../api/queries.js';
import { request } from '../api/request.js';
import { DataTable } from '../components/data-table.js';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { NameLink } from '../components/name-link.js';
import { Empty, Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { namespaceProblem } from '../config/settings-api.js';
import { formatCount } from '../format.js';
import { readersOfKeys, type Readers } from '../rollouts/rollouts-api.js';
import { useMay } from '../namespace/namespace-api.js';
import { InstanceName, LabelList, matchesInstance } from './instance-name.js';

const PAGE_SIZE = 25;
const MAX_INSTANCES = 10_000;

type Instances = ResultOf<'instanceList'>;

export function InstancesPage(): ReactNode {
  const [search, setSearch] = useState('');
  return (
    <Panel title="Connected clients" actions={<SearchBox label="Search, or type a namespace" onSearch={setSearch} />}>
      {useAuth().data?.admin === false && (
        <Text c="dimmed">
          This token sees only the instances of its own identity. Those of other identities need the admin permission.
          With read on a namespace, its Instances tab under Configuration shows all that read it.
        </Text>
      )}
      <InstanceList search={search} />
    </Panel>
  );
}

/** The node lists them by lease, so the order by name needs all pages. */
export async function fetchInstances(): Promise<Instances> {
  let all: Instances = { instances: [], more: true };
  while (all.more && all.instances.length < MAX_INSTANCES) {
    const page = await request<Instances>('instances', { query: { after: all.instances.at(-1)?.lease } });
    all = { instances: [...all.instances, ...page.instances], more: page.more };
  }
  const { compare } = new Intl.Collator('en', { numeric: true });
  const instances = all.instances.toSorted(
    (a, b) => compare(a.name, b.name) || compare(a.host, b.host) || a.pid - b.pid,
  );
  return { ...all, instances };
}

/** The leases of the instances that read `namespace` or `namespace/key`. The listing of instances does not say what they read. */
function useReadersOf(path: string): ReadonlySet<string> {
  const [namespace = '', ...parts] = path.split('/');
  const key = parts.join('/');
  const enabled = useMay('read', namespace) && namespace !== '' && namespaceProblem(namespace) === null;
  const { data, isPlaceholderData } = useLive<Readers>(
    `config/${encodeURIComponent(namespace)}/-/status`,
    {},
    { enabled, pollMs: (status) => pollMsOfList(status?.instances) },
  );
  const readers = isPlaceholderData ? [] : (data?.instances ?? []);
  return new Set((key === '' ? readers : readersOfKeys(readers, [key])).map(({ lease }) => lease));
}

function InstanceList({ search }: { readonly search: string }): ReactNode {
  const query = useQuery({
    queryKey: [LIVE, 'instances'],
    queryFn: fetchInstances,
    refetchInterval: ({ state }) => pollMsOfList(state.data?.instances),
  });
  const readers = useReadersOf(search);
  const none = useAuth().data?.admin === false ? 'No instances of this identity' : 'No instances';
  return (
    <Loaded query={query}>
      {({ instances, more }) => {
        const found = instances.filter(
          (instance) =>
            readers.has(instance.lease) ||
            matchesInstance(instance, search.toLowerCase(), [instance.version, instance.lease]),
        );
        if (instances.length === 0)
          return <Empty title={none}>An SDK client appears here while it has a session.</Empty>;
        return (
          <>
            {more && (
              <Text c="var(--warn)">
                These are the first {formatCount(instances.length)}. Search under Sessions for others.
              </Text>
            )}
            {found.length === 0 && (
              <Empty title="No matches">
                To find readers, type a whole namespace or namespace/key. Their states, such as rejected, are under
                Configuration.
              </Empty>
            )}
            <Paged key={search} items={found} size={PAGE_SIZE}>
              {(page) => (
                <DataTable
                  label="Instances"
                  rows={page}
                  keyOf={({ lease }) => lease}
                  columns={{
                    Instance: (instance) => <InstanceName {...instance} />,
                    Labels: ({ labels }) => <LabelList labels={labels} />,
                    'SDK version': ({ version }) => <span className="wrap">{version}</span>,
                    Session: ({ lease }) => <NameLink page="sessions" name={lease} />,
                  }}
                />
              )}
            </Paged>
          </>
        );
      }}
    </Loaded>
  );
}
