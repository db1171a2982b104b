import { Button, Checkbox, Group, Table } from '@mantine/core';
import { Plus, Upload } from 'lucide-react';
import { useMemo, useState, type ReactNode } from 'react';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { Empty, Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { keysOf } from '../rollouts/rollout-panel.js';
import { useRunning, type Running } from '../rollouts/rollouts-api.js';
import { RunningNotice } from '../rollouts/running-notice.js';
import { AddDialog } from './add-dialog.js';
import { ImportDialog } from './import-dialog.js';
import type { Settings } from './namespace-api.js';
import { PrefixFilter } from './prefix-filter.js';
import { SettingRow } from './setting-row.js';
import type { Workspace } from './workspace.js';

const PAGE_SIZE = 25;

export function ValuesTab({ workspace }: { readonly workspace: Workspace }): ReactNode {
  const { canWrite, settings, draft } = workspace;
  const running = useRunning(workspace.namespace);
  const [search, setSearch] = useState('');
  const [wantsDraftOnly, setDraftOnly] = useState(false);
  const [dialog, setDialog] = useState<'add' | 'import' | null>(null);
  if (wantsDraftOnly && draft.edits.size === 0) setDraftOnly(false);
  const close = (): void => setDialog(null);
  const actions = (
    <Group gap="xs">
      {draft.edits.size > 0 && (
        <Checkbox
          label="Draft only"
          checked={wantsDraftOnly}
          onChange={(event) => setDraftOnly(event.target.checked)}
        />
      )}
      <SearchBox label="Search keys and values" onSearch={setSearch} />
      {canWrite && (
        <>
          <Button variant="default" leftSection={<Plus />} onClick={() => setDialog('add')}>
            Add
          </Button>
          <Button variant="default" leftSection={<Upload />} onClick={() => setDialog('import')}>
            Import
          </Button>
        </>
      )}
    </Group>
  );
  return (
    <Panel title="Values" actions={actions}>
      {running && (
        <RunningNotice rollout={running.rollout}>
          It changes {keysOf(running.rollout)}, and continues whatever happens to the draft. To stop it, abort it.
        </RunningNotice>
      )}
      <PrefixFilter workspace={workspace} isCut={settings.data?.more === true} />
      <Loaded query={settings}>
        {(data) => (
          <ValuesTable
            workspace={workspace}
            settings={data}
            running={running}
            search={search}
            isDraftOnly={wantsDraftOnly}
          />
        )}
      </Loaded>
      {dialog === 'add' && <AddDialog workspace={workspace} onClose={close} />}
      {dialog === 'import' && <ImportDialog workspace={workspace} onClose={close} />}
    </Panel>
  );
}

type TableProps = {
  readonly workspace: Workspace;
  readonly settings: Settings;
  readonly running: Running | null;
  readonly search: string;
  readonly isDraftOnly: boolean;
};

function ValuesTable({ workspace, settings, running, search, isDraftOnly }: TableProps): ReactNode {
  const { draft, canWrite, namespace } = workspace;
  const sought = search.toLowerCase();
  // By the stored value, so that a row does not vanish while it is edited.
  const stored = useMemo(
    () =>
      [...settings.entries.values()]
        .filter(({ key, value }) => sought === '' || `${key}\n${JSON.stringify(value)}`.toLowerCase().includes(sought))
        .map(({ key }) => key),
    [settings, sought],
  );
  const added = [...draft.edits.keys()].filter(
    (key) => !settings.entries.has(key) && key.toLowerCase().includes(sought),
  );
  // New keys come first, where they are seen.
  const keys = [...added.sort(), ...(isDraftOnly ? stored.filter((key) => draft.edits.has(key)) : stored)];
  if (keys.length === 0)
    return search === '' && settings.prefix === '' ? (
      <Empty title={`${namespace} has no settings`}>{canWrite && 'Add one, or import a file.'}</Empty>
    ) : (
      <Empty title="No matches" />
    );
  return (
    <Paged key={`${search}\n${settings.prefix}\n${isDraftOnly}`} items={keys} size={PAGE_SIZE}>
      {(page) => (
        <Table aria-label="Values" className="values" verticalSpacing={6}>
          <Table.Thead>
            <Table.Tr>
              {['Key', 'Value', 'Type', 'Updated', ...(canWrite ? ['Action'] : [])].map((heading) => (
                <Table.Th key={heading}>{heading}</Table.Th>
              ))}
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {page.map((key) => (
              <SettingRow key={key} workspace={workspace} settings={settings} running={running} name={key} />
            ))}
          </Table.Tbody>
        </Table>
      )}
    </Paged>
  );
}
