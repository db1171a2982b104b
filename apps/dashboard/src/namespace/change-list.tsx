import type { SecretNames } from '@latchkey/config/rules';
import { Checkbox, Group, Stack, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { Paged } from '../components/listing.js';
import { Tag } from '../components/tones.js';
import { Diff } from '../config/diff.js';
import { TypeWarning } from '../config/type-warning.js';
import { parsed, typeOf } from '../config/value-types.js';
import { counted } from '../format.js';
import { editedText, shownText, typeChangesOf, type Edit } from './edit.js';
import { maskedText } from './secret-copies.js';
import { FIELD_TYPES, type Input } from './typed-input.js';

const PAGE_SIZE = 10;
const MAX_PREVIEW_CHARACTERS = 2_000;

type Props = {
  readonly edits: readonly Edit[];
  readonly secrets: SecretNames;
  readonly children?: (edit: Edit) => ReactNode;
};

/** Each edit as a diff, followed by what `children` says about it. */
export function ChangeList({ edits, secrets, children }: Props): ReactNode {
  return (
    <Paged items={edits} size={PAGE_SIZE}>
      {(page) =>
        page.map((edit) => (
          <Stack key={edit.key} gap={4} role="group" aria-label={edit.key}>
            <Group gap={6}>
              <Text className="mono wrap" fw={600}>
                {edit.key}
              </Text>
              <ChangeTag edit={edit} />
            </Group>
            <MaskedDiff
              name={edit.key}
              secrets={secrets}
              label={`Change of ${edit.key}`}
              before={shownText({ ...edit.base, secret: edit.base.secret || (edit.secret && edit.base.revision > 0) })}
              after={editedText(edit)}
            />
            <EditWarning edit={edit} />
            {children?.(edit)}
          </Stack>
        ))
      }
    </Paged>
  );
}

type DiffProps = Readonly<Record<'label' | 'name' | 'before' | 'after', string>> & { readonly secrets: SecretNames };

export function MaskedDiff({ label, name, secrets, before, after }: DiffProps): ReactNode {
  const shown = { before: maskedText(secrets, name, before), after: maskedText(secrets, name, after) };
  return (
    <>
      <Diff label={label} {...shown} />
      {(shown.before !== before || shown.after !== after) && (
        <Text size="xs" c="dimmed">
          Values that are named like a secret are hidden, and so are their changes.
        </Text>
      )}
    </>
  );
}

export function EditWarning({ edit }: { readonly edit: Edit }): ReactNode {
  const { base, input } = edit;
  if (base.revision === 0 && input !== null && !edit.secret) return <LookAlike input={input} />;
  if (!base.secret || input === null || input.text === '') return <TypeWarning changes={typeChangesOf(edit)} />;
  return (
    <Text size="xs" c="dimmed">
      The type of the stored secret is hidden. The new one has the type {FIELD_TYPES[input.type]}.
    </Text>
  );
}

export function LookAlike({ input }: { readonly input: Input }): ReactNode {
  const type = typeOf(parsed(input.text));
  if (input.type !== 'text' || (type !== 'boolean' && type !== 'number')) return null;
  return (
    <Text size="xs" fw={600} c="var(--warn)" className="wrap" role="status">
      This is saved as text, not as a {type}. Choose another type if you mean one.
    </Text>
  );
}

export function ChangeTag({ edit: { base, input } }: { readonly edit: Edit }): ReactNode {
  if (input === null) return <Tag tone="bad">deleted</Tag>;
  return base.revision === 0 ? <Tag tone="good">new</Tag> : <Tag tone="accent">edited</Tag>;
}

export function summaryOf(edits: readonly Edit[]): string {
  const deleted = edits.filter(({ input }) => input === null).length;
  const added = edits.filter(({ base }) => base.revision === 0).length;
  return Object.entries({ edited: edits.length - deleted - added, new: added, deleted })
    .filter(([, count]) => count > 0)
    .map(([kind, count]) => `${count.toLocaleString('en')} ${kind}`)
    .join(', ');
}

type ConsentProps = {
  readonly count: number;
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
};

export function TypeConsent({ count, checked, onChange }: ConsentProps): ReactNode {
  if (count === 0) return null;
  return (
    <Checkbox
      label={`Change the type of ${counted(count, 'setting')}`}
      description="Programs that expect the present type may fail or misread the value."
      checked={checked}
      onChange={(event) => onChange(event.target.checked)}
    />
  );
}

type PreviewProps = { readonly text: string; readonly isStruck?: boolean; readonly isWhole?: boolean };

export function ValuePreview({ text, isStruck = false, isWhole = false }: PreviewProps): ReactNode {
  return (
    <Text className="mono wrap preview" {...(!isWhole && { lineClamp: 8 })} td={isStruck ? 'line-through' : 'none'}>
      {!isWhole && text.length > MAX_PREVIEW_CHARACTERS ? `${text.slice(0, MAX_PREVIEW_CHARACTERS)}…` : text}
    </Text>
  );
}
