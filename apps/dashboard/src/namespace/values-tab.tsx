import { Anchor, Button, Checkbox, Group, Table } from '@mantine/core';
import { Plus, Upload } from 'lucide-react';
import { memo, useMemo, useState, type ReactNode } from 'react';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { Empty, Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { Tag } from '../components/tones.js';
import { formatTime } from '../format.js';
import { keysOf } from '../rollouts/rollout-panel.js';
import { nameOf, useRunning, type Running } from '../rollouts/rollouts-api.js';
import { RunningNotice } from '../rollouts/running-notice.js';
import { hrefOf } from '../shell/route.js';
import { AddDialog } from './add-dialog.js';
import { changesNothing } from './edit.js';
import { ImportDialog } from './import-dialog.js';
import { lookUp, type Settings } from './namespace-api.js';
import { PrefixFilter } from './prefix-filter.js';
import { editorOf } from './setting-editor.js';
import type { Workspace } from './workspace.js';

const PAGE_SIZE = 25;

export function ValuesTab({ workspace }: { readonly workspace: Workspace }): ReactNode {
  const { canEdit, settings, draft } = workspace;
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
      {canEdit && (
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
  const { draft, canEdit, namespace } = workspace;
  const sought = search.toLowerCase();
  // By the stored value, so that a row does not vanish while it is edited.
  const stored = useMemo(
    () =>
      [...settings.entries.values()]
        .filter(({ key, value }) => sought === '' || `${key}\n${JSON.stringify(value)}`.toLowerCase().includes(sought))
        .map(({ key }) => key),
    [settings, sought],
  );
  const deleted = [...workspace.origins.values()].flatMap(({ key, state }) =>
    state === 'deleted' && !isDraftOnly ? key : [],
  );
  const added = [...new Set([...draft.edits.keys(), ...deleted])].filter(
    (key) => !settings.entries.has(key) && key.toLowerCase().includes(sought),
  );
  // New keys, and those of a file that were deleted by hand, come first, where they are seen.
  const keys = [...added.sort(), ...(isDraftOnly ? stored.filter((key) => draft.edits.has(key)) : stored)];
  if (keys.length === 0)
    return search === '' && settings.prefix === '' ? (
      <Empty title={`${namespace} has no settings`}>{canEdit && 'Add one, or import a file.'}</Empty>
    ) : (
      <Empty title="No matches" />
    );
  return (
    <Paged key={`${search}\n${settings.prefix}\n${isDraftOnly}`} items={keys} size={PAGE_SIZE}>
      {(page) => (
        <Table aria-label="Values" className="values" verticalSpacing={6}>
          <Table.Thead>
            <Table.Tr>
              {['Key', 'Value', 'Type', 'Updated', ...(canEdit ? ['Action'] : [])].map((heading) => (
                <Table.Th key={heading}>{heading}</Table.Th>
              ))}
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {page.map((key) => (
              <StableRow key={key} workspace={workspace} settings={settings} running={running} name={key} />
            ))}
          </Table.Tbody>
        </Table>
      )}
    </Paged>
  );
}

type RowProps = Pick<TableProps, 'workspace' | 'settings' | 'running'> & { readonly name: string };

/**
 * All that a row shows or writes: of the draft, the edits of its key and the keys below. A query's result is a new object in
 * each render, and so is the workspace.
 */
function inputsOf({ workspace, settings, running, name }: RowProps): readonly unknown[] {
  const { draft, refusals, schemas, readers, settings: _listing, rollouts: _rollouts, ...others } = workspace;
  const edits = [...draft.edits.values()].filter(({ key }) => key === name || key.startsWith(`${name}/`));
  return [
    ...Object.values(others),
    settings,
    running,
    schemas.data,
    readers.data?.instances,
    ...edits.flatMap((edit) => [edit, refusals.get(edit)]),
  ];
}

/** Rendering a page of controls is slow, and each keystroke and each response would do it. */
const StableRow = memo(SettingRow, (previous, next) => {
  const [before, after] = [inputsOf(previous), inputsOf(next)];
  return before.length === after.length && before.every((input, index) => input === after[index]);
});

function SettingRow({ workspace, settings, running, name: key }: RowProps): ReactNode {
  const edit = workspace.draft.edits.get(key);
  const current = lookUp(settings, key) ?? edit?.base;
  if (current === undefined) return null;
  const { tags, notes, value, type, action } = editorOf(workspace, key, current);
  const entry = settings.entries.get(key);
  return (
    <Table.Tr data-changed={edit === undefined || changesNothing(edit) ? undefined : true}>
      <Table.Td data-heading="Key">
        <Group gap={6} pt={5}>
          <Anchor href={hrefOf('config', `${workspace.namespace}/${key}`)} className="mono wrap">
            {key || '(empty name)'}
          </Anchor>
          {tags}
          {running?.keys.has(key) === true && <Tag tone="warn">in {nameOf(running.rollout).toLowerCase()}</Tag>}
        </Group>
        {notes}
      </Table.Td>
      <Table.Td data-heading="Value">{value}</Table.Td>
      <Table.Td data-heading="Type">{type}</Table.Td>
      <Table.Td data-heading="Updated">{entry && formatTime(entry.updatedAt)}</Table.Td>
      {workspace.canEdit && <Table.Td data-heading="Action">{action}</Table.Td>}
    </Table.Tr>
  );
}
