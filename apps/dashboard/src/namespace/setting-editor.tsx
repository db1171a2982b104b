import type { SyncedKey } from '@latchkey/contracts';
import { ActionIcon, Group, Stack, Text } from '@mantine/core';
import { Trash2, Undo2 } from 'lucide-react';
import type { ReactNode } from 'react';
import { Tag } from '../components/tones.js';
import { parsed, typeOf } from '../config/value-types.js';
import { ChangeTag, EditWarning, ValuePreview } from './change-list.js';
import { dropEdits, putEdits } from './drafts.js';
import { changesNothing, editProblem, isOutdated, shownText, type Edit, type Stored } from './edit.js';
import { FileValue, OriginNote, OriginTag } from './file-origin.js';
import { flagOf } from './flag.js';
import { KeyReaders } from './key-readers.js';
import type { Entry } from './namespace-api.js';
import { OverriddenValue } from './overridden-value.js';
import { RestoreButton } from './restore-button.js';
import { hintsOf } from './schema-hints.js';
import { inputOf, jsonOf, type Input } from './typed-input.js';
import { TypeSelect, ValueField } from './value-field.js';
import type { Workspace } from './workspace.js';

/** The controls of one setting, which a row of the table and the setting's own view arrange differently. */
export type Editor = Readonly<Record<'tags' | 'notes' | 'value' | 'type' | 'action', ReactNode>> & {
  readonly secret: boolean;
  readonly setSecret: (secret: boolean) => void;
};
type Options = { readonly revealedJson?: string | null; readonly isLarge?: boolean };

export function editorOf(workspace: Workspace, key: string, current: Stored, options: Options = {}): Editor {
  const { namespace, canEdit, draft, schemas, refusals } = workspace;
  const { revealedJson = null, isLarge = false } = options;
  const edit = draft.edits.get(key);
  const base = edit?.base ?? current;
  const hints = hintsOf(schemas.data, key);
  const secret = edit?.secret ?? base.secret;
  const json = base.json ?? revealedJson;
  const untouched: Input =
    json === null ? { type: hints.type === 'boolean' ? 'json' : (hints.type ?? 'text'), text: '' } : inputOf(json);
  const input = edit === undefined ? untouched : edit.input;
  const change = (next: Input | null, isSecret = secret): void => {
    const isUndone =
      base.revision > 0 && isSecret === base.secret && next?.type === untouched.type && next.text === untouched.text;
    if (isUndone) dropEdits(namespace, [key]);
    else putEdits(namespace, [{ key, base, input: next, secret: isSecret }]);
  };
  const origin = workspace.origins.get(key);
  const isEditable = canEdit && input !== null;
  const isConcealed = secret && revealedJson === null;
  const isDeleted = origin?.state === 'deleted' && current.revision === 0 && edit === undefined;
  const editor: Editor = {
    secret,
    setSecret: (isSecret) => change(input, isSecret),
    tags: <Tags entry={workspace.settings.data?.entries.get(key)} {...{ edit, current, secret, origin }} />,
    notes: <Notes {...{ workspace, edit, isLarge, isDeleted }} name={key} isSecret={base.secret} />,
    value: (
      <Stack gap={2}>
        <OverriddenValue
          workspace={workspace}
          name={key}
          json={input === null || isConcealed ? null : jsonOf(input)}
          shows={(merged) => isEditable && input.type === 'flag' && flagOf(merged) !== null}
        >
          {(overrides) =>
            isEditable ? (
              <ValueField
                label={`Value of ${key}`}
                {...{ input, overrides, isLarge }}
                isSecret={isConcealed}
                choices={hints.choices}
                problem={edit === undefined ? null : (editProblem(edit) ?? refusals.get(edit) ?? null)}
                onChange={change}
              />
            ) : (
              <ValuePreview text={revealedJson ?? shownText(base)} isStruck={input === null} isWhole={isLarge} />
            )
          }
        </OverriddenValue>
        {edit && <EditWarning edit={edit} />}
      </Stack>
    ),
    type: isEditable ? <TypeSelect label={`Type of ${key}`} input={input} onChange={change} /> : typeName(base),
    action: canEdit && (
      <RowAction name={key} onClick={() => (edit ? dropEdits(namespace, [key]) : change(null))} isEdited={!!edit} />
    ),
  };
  return isDeleted ? withOffer(editor, <RestoreOffer workspace={workspace} origin={origin} />, isLarge) : editor;
}

function withOffer(editor: Editor, offer: ReactNode, isLarge: boolean): Editor {
  // The setting's own page still takes another value.
  if (isLarge)
    return {
      ...editor,
      notes: (
        <div>
          {editor.notes}
          {offer}
        </div>
      ),
    };
  return { ...editor, value: offer, type: null, action: null };
}

function RestoreOffer({ workspace, origin }: { readonly workspace: Workspace; readonly origin: SyncedKey }): ReactNode {
  return (
    <Group gap="xs" mih={30}>
      <FileValue origin={origin} />
      {workspace.canWrite && <RestoreButton namespace={workspace.namespace} origin={origin} />}
    </Group>
  );
}

type NotesProps = {
  readonly workspace: Workspace;
  readonly name: string;
  readonly edit: Edit | undefined;
  readonly isSecret: boolean;
  readonly isLarge: boolean;
  readonly isDeleted: boolean;
};

function Notes({ workspace, name, edit, isSecret, isLarge, isDeleted }: NotesProps): ReactNode {
  const { description } = hintsOf(workspace.schemas.data, name);
  return (
    <div className="notes">
      {description !== undefined && (
        <Text size="xs" c="dimmed" className="wrap" lineClamp={2}>
          {description}
        </Text>
      )}
      <OriginNote
        origin={workspace.origins.get(name)}
        isDrafted={edit !== undefined && !changesNothing(edit)}
        showsValue={!isDeleted}
      />
      <KeyReaders {...{ workspace, name, isSecret }} prefix={isLarge ? name : workspace.prefix} />
    </div>
  );
}

function typeName({ json }: Stored): string | null {
  const value = parsed(json);
  return value === undefined ? null : typeOf(value);
}

type TagsProps = {
  readonly entry: Entry | undefined;
  readonly edit: Edit | undefined;
  readonly origin: SyncedKey | undefined;
  readonly current: Stored;
  readonly secret: boolean;
};

function Tags({ entry, edit, current, secret, origin }: TagsProps): ReactNode {
  return (
    <>
      <OriginTag origin={origin} />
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
