import { ActionIcon, Anchor, Group, Stack, Table, Text } from '@mantine/core';
import { Trash2, Undo2 } from 'lucide-react';
import type { ReactNode } from 'react';
import { Tag } from '../components/tones.js';
import { parsed, typeOf } from '../config/value-types.js';
import { formatTime } from '../format.js';
import { nameOf, type Running } from '../rollouts/rollouts-api.js';
import { hrefOf } from '../shell/route.js';
import { ChangeTag, EditWarning, ValuePreview } from './change-list.js';
import { dropEdits, putEdits } from './drafts.js';
import { changesNothing, editProblem, isOutdated, shownText, type Edit, type Stored } from './edit.js';
import { KeyReaders } from './key-readers.js';
import { lookUp, type Entry, type Settings } from './namespace-api.js';
import { hintsOf } from './schema-hints.js';
import { inputOf, type Input } from './typed-input.js';
import { TypeSelect, ValueField } from './value-field.js';
import type { Workspace } from './workspace.js';

type Props = {
  readonly workspace: Workspace;
  readonly settings: Settings;
  readonly running: Running | null;
  readonly name: string;
};

export function SettingRow({ workspace, settings, running, name: key }: Props): ReactNode {
  const { namespace, canWrite, draft, schemas, refusals } = workspace;
  const edit = draft.edits.get(key);
  const current = lookUp(settings, key);
  const base = edit?.base ?? current;
  if (base === undefined) return null;
  const entry = settings.entries.get(key);
  const hints = hintsOf(schemas.data, key);
  const secret = edit?.secret ?? base.secret;
  const untouched: Input =
    base.json === null
      ? { type: hints.type === 'boolean' ? 'json' : (hints.type ?? 'text'), text: '' }
      : inputOf(base.json);
  const input = edit === undefined ? untouched : edit.input;
  const change = (next: Input | null): void => {
    const isUndone =
      base.revision > 0 && secret === base.secret && next?.type === untouched.type && next.text === untouched.text;
    if (isUndone) dropEdits(namespace, [key]);
    else putEdits(namespace, [{ key, base, input: next, secret }]);
  };
  const isEditable = canWrite && input !== null;
  return (
    <Table.Tr data-changed={edit === undefined || changesNothing(edit) ? undefined : true}>
      <Table.Td data-heading="Key">
        <Group gap={6} pt={5}>
          <Anchor href={hrefOf('config', `${namespace}/${key}`)} className="mono wrap">
            {key || '(empty name)'}
          </Anchor>
          <Tags {...{ entry, edit, current, secret }} />
          {running?.keys.has(key) === true && <Tag tone="warn">in {nameOf(running.rollout).toLowerCase()}</Tag>}
        </Group>
        <Text size="xs" c="dimmed" className="wrap" lineClamp={2}>
          {hints.description}
        </Text>
        <KeyReaders readers={workspace.readers.data} name={key} />
      </Table.Td>
      <Table.Td data-heading="Value">
        <Stack gap={2}>
          {isEditable ? (
            <ValueField
              label={`Value of ${key}`}
              input={input}
              isSecret={secret}
              choices={hints.choices}
              problem={edit === undefined ? null : (editProblem(edit) ?? refusals.get(edit) ?? null)}
              onChange={change}
            />
          ) : (
            <ValuePreview text={shownText(base)} isStruck={input === null} />
          )}
          {edit && <EditWarning edit={edit} />}
        </Stack>
      </Table.Td>
      <Table.Td data-heading="Type">
        {isEditable ? <TypeSelect label={`Type of ${key}`} input={input} onChange={change} /> : typeName(base)}
      </Table.Td>
      <Table.Td data-heading="Updated">{entry && formatTime(entry.updatedAt)}</Table.Td>
      {canWrite && (
        <Table.Td data-heading="Action">
          <RowAction name={key} onClick={() => (edit ? dropEdits(namespace, [key]) : change(null))} isEdited={!!edit} />
        </Table.Td>
      )}
    </Table.Tr>
  );
}

function typeName({ json }: Stored): string | null {
  const value = parsed(json);
  return value === undefined ? null : typeOf(value);
}

type TagsProps = {
  readonly entry: Entry | undefined;
  readonly edit: Edit | undefined;
  readonly current: Stored | undefined;
  readonly secret: boolean;
};

function Tags({ entry, edit, current, secret }: TagsProps): ReactNode {
  return (
    <>
      {secret && <Tag tone="warn">secret</Tag>}
      {entry?.raw === true && <Tag tone="warn">raw text</Tag>}
      {typeof entry?.lease === 'string' && <Tag tone="plain">{edit ? 'leaves its lease' : 'on a lease'}</Tag>}
      {edit && !changesNothing(edit) && <ChangeTag edit={edit} />}
      {edit && isOutdated(edit, current) && <Tag tone="bad">changed meanwhile</Tag>}
    </>
  );
}

type ActionProps = { readonly name: string; readonly isEdited: boolean; readonly onClick: () => void };

/** One button for both actions, so that it keeps the focus. */
function RowAction({ name, isEdited, onClick }: ActionProps): ReactNode {
  const label = `${isEdited ? 'Revert' : 'Delete'} ${name}`;
  return (
    <ActionIcon variant="default" size={30} aria-label={label} title={label} onClick={onClick}>
      {isEdited ? <Undo2 /> : <Trash2 />}
    </ActionIcon>
  );
}
