import { Button, Checkbox, Group, Stack, Text, TextInput } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { useState, type ReactNode, type SyntheticEvent } from 'react';
import { Notice } from '../components/tones.js';
import { AbortWarning } from '../rollouts/running-notice.js';
import { Diff } from './diff.js';
import { JsonField } from './json-field.js';
import { keyOf, namespaceOf, saveSetting, textOf, useNote, type Version } from './settings-api.js';
import { TypeWarning } from './type-warning.js';
import { parsed, typeChanges } from './value-types.js';

/** `base` is the version from which the edit started. */
export type Draft = { readonly text: string; readonly base: Version | undefined };

type Props = {
  readonly path: string;
  readonly current: Version | undefined;
  readonly isMasked: boolean;
  readonly canWrite: boolean;
  readonly draft: Draft | null;
  readonly onDraft: (draft: Draft | null) => void;
};

export function SettingEditor({ path, current, isMasked, canWrite, draft, onDraft }: Props): ReactNode {
  const [comment, setComment] = useState('');
  const [wantsSecret, setWantsSecret] = useState(false);
  const note = useNote(comment);
  const stored = isMasked ? '' : textOf(current);
  const { text, base } = editedOver(draft, { text: stored, base: current });
  const isSecret = wantsSecret || current?.secret === true;
  const save = useMutation({
    mutationFn: async () => saveSetting({ path, current: base, note }, checkedJson(text), isSecret),
    onSuccess: () => {
      onDraft(null);
      setComment('');
    },
  });
  const edit = (next: Draft | null): void => {
    save.reset();
    onDraft(next);
  };
  const submit = (event: SyntheticEvent): void => {
    event.preventDefault();
    save.mutate();
  };
  const hasConflict = base?.revision !== current?.revision && !save.isPending;
  const retyped = typeChanges(parsed(stored), parsed(text));
  const isChanged = draft !== null || (isSecret && current?.secret !== true);
  return (
    <Stack component="form" gap="sm" onSubmit={submit}>
      {hasConflict && <Conflict base={base} current={current} onKeep={() => edit({ text, base: current })} />}
      <JsonField
        label="Value (JSON)"
        placeholder={isMasked ? '********' : undefined}
        description={isMasked && canWrite && 'The secret is hidden. Type a new value to replace it.'}
        text={text}
        readOnly={!canWrite || save.isPending}
        error={hasConflict ? null : save.error}
        onChange={(typed) => edit({ text: typed, base })}
      />
      {text !== stored && stored !== '' && <Diff label="Your change" before={stored} after={text} />}
      <TypeWarning changes={retyped} />
      {canWrite && <AbortWarning namespace={namespaceOf(path)} keys={[keyOf(path)]} />}
      {canWrite && (
        <Group gap="sm">
          <TextInput
            aria-label="Comment"
            placeholder="Comment (optional)"
            flex="1 1 12rem"
            value={comment}
            onChange={(event) => setComment(event.target.value)}
          />
          <Checkbox
            label="Secret"
            checked={isSecret}
            disabled={current?.secret === true}
            onChange={(event) => setWantsSecret(event.target.checked)}
          />
          <Button variant="default" disabled={draft === null} onClick={() => edit(null)}>
            Discard
          </Button>
          <Button type="submit" disabled={!isChanged || hasConflict} loading={save.isPending}>
            {retyped.length > 0 ? 'Save with the new type' : 'Save'}
          </Button>
        </Group>
      )}
      {save.isSuccess && save.data.revision === current?.revision && (
        <Notice tone="good" title={`Saved as revision ${current.revision}`} />
      )}
    </Stack>
  );
}

/** A concurrent write of the very same text is no conflict. */
const editedOver = (draft: Draft | null, stored: Draft): Draft =>
  draft === null || (draft.text === stored.text && stored.text !== '') ? stored : draft;

function Conflict({
  base,
  current,
  onKeep,
}: Pick<Draft, 'base'> & Pick<Props, 'current'> & { readonly onKeep: () => void }): ReactNode {
  return (
    <Notice tone="warn" title="This setting changed while you were editing">
      <Stack gap="xs">
        <Text>
          {current?.author ?? 'Another client'} made this change. Keep your edit to overwrite it, or discard yours.
        </Text>
        <Diff label="Their change" before={textOf(base)} after={textOf(current)} />
        <Button variant="default" size="xs" mr="auto" onClick={onKeep}>
          Keep my edit
        </Button>
      </Stack>
    </Notice>
  );
}

/** @throws SyntaxError */
function checkedJson(text: string): string {
  JSON.parse(text);
  return text;
}
