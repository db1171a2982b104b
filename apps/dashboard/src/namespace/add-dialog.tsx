import { Button, Checkbox, Group, Input as Field, Modal, Stack, TextInput } from '@mantine/core';
import { useState, type ReactNode, type SyntheticEvent } from 'react';
import { useAction } from '../api/use-action.js';
import { useFocusRestore } from '../components/confirm-dialog.js';
import { LookAlike } from './change-list.js';
import { putEdits } from './drafts.js';
import { fetchStored } from './namespace-api.js';
import { hintsOf } from './schema-hints.js';
import { converted, inputProblem, type Input } from './typed-input.js';
import { TypeSelect, ValueField } from './value-field.js';
import type { Workspace } from './workspace.js';

type Props = { readonly workspace: Workspace; readonly onClose: () => void };

export function AddDialog({ workspace: { namespace, draft, schemas }, onClose }: Props): ReactNode {
  const [typedKey, setKey] = useState('');
  const [typed, setInput] = useState<Input | null>(null);
  const [secret, setSecret] = useState(false);
  useFocusRestore();
  const key = typedKey.trim();
  const hints = hintsOf(schemas.data, key);
  const input = typed ?? converted({ type: 'text', text: hints.choices?.[0] ?? '' }, hints.type ?? 'text');
  const problem = inputProblem(input);
  const isComplete = key !== '' && problem === null && !(secret && input.text === '');
  const add = useAction({
    mutationFn: async () => {
      const base = await fetchStored(namespace, key);
      if (base.revision > 0 || draft.edits.has(key)) throw new Error('This key exists. Edit it in the table.');
      putEdits(namespace, [{ key, base, input, secret }]);
    },
    onSuccess: onClose,
  });
  const submit = (event: SyntheticEvent): void => {
    event.preventDefault();
    if (isComplete) add.mutate();
  };
  return (
    <Modal opened title={`Add a setting to ${namespace}`} size="lg" closeOnClickOutside={false} onClose={onClose}>
      <Stack component="form" onSubmit={submit}>
        <TextInput
          label="Key"
          placeholder="limits/max"
          data-autofocus
          value={typedKey}
          error={add.error?.message}
          onChange={(event) => {
            add.reset();
            setKey(event.target.value);
          }}
        />
        <Group align="start" gap="sm">
          <Field.Wrapper label="Type" labelElement="div">
            <TypeSelect label="Type" input={input} onChange={setInput} />
          </Field.Wrapper>
          <Field.Wrapper label="Value" labelElement="div" flex="1 1 12rem">
            <ValueField
              label="Value"
              input={input}
              isSecret={secret}
              choices={hints.choices}
              problem={input.text === '' ? null : problem}
              onChange={setInput}
            />
          </Field.Wrapper>
        </Group>
        {!secret && <LookAlike input={input} />}
        <Group justify="space-between">
          <Checkbox label="Secret" checked={secret} onChange={(event) => setSecret(event.target.checked)} />
          <Button type="submit" disabled={!isComplete} loading={add.isPending}>
            Add to draft
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
