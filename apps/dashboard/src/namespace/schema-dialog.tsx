import { Button, Group, Input, Modal, Stack, TextInput } from '@mantine/core';
import { useWindowEvent } from '@mantine/hooks';
import { useState, type ReactNode, type SyntheticEvent } from 'react';
import { request, withJson } from '../api/request.js';
import { useAction } from '../api/use-action.js';
import { useFocusRestore } from '../components/confirm-dialog.js';
import { Diff } from '../config/diff.js';
import { namespaceRoute, textOf } from '../config/settings-api.js';
import type { Schemas } from './namespace-api.js';
import { inputProblem } from './typed-input.js';
import { ValueField } from './value-field.js';
import { Refusal } from './violations.js';

export type SchemaText = { readonly prefix: string; readonly json: string };

/** The stored schema is not the one that the user saw. `stored` is empty if there is none. */
class SchemaChanged extends Error {
  constructor(readonly stored: string) {
    super('The stored schema is not the one that you started from, so nothing was done.');
  }
}

/** The route takes no precondition, so the stored schema is compared first. @throws SchemaChanged */
export async function replaceSchema(
  namespace: string,
  prefix: string,
  { seen, json }: Readonly<Record<'seen' | 'json', string>>,
): Promise<void> {
  const route = namespaceRoute(namespace);
  const { schemas } = await request<Schemas>(`${route}/-/schemas`);
  const stored = textOf({ value: schemas.find((schema) => schema.prefix === prefix)?.schema });
  if (stored !== seen) throw new SchemaChanged(stored);
  await request(`${route}/schema`, { method: 'PUT', body: withJson({ prefix }, 'schema', json) });
}

type Props = { readonly namespace: string; readonly base: SchemaText | null; readonly onClose: () => void };

export function SchemaDialog({ namespace, base, onClose }: Props): ReactNode {
  const [prefix, setPrefix] = useState(base?.prefix ?? '');
  const [seen, setSeen] = useState(base?.json ?? '');
  const [json, setJson] = useState(seen);
  const isChanged = json !== seen;
  useFocusRestore();
  useWindowEvent('beforeunload', (event) => isChanged && event.preventDefault());
  const save = useAction({
    mutationFn: async () => {
      if (JSON.parse(json) === null) throw new Error('null is not a schema. To remove one, choose Remove.');
      await replaceSchema(namespace, prefix, { seen, json });
    },
    onSuccess: onClose,
    onError: (error) => error instanceof SchemaChanged && setSeen(error.stored),
  });
  const submit = (event: SyntheticEvent): void => {
    event.preventDefault();
    save.mutate();
  };
  const input = { type: 'json', text: json } as const;
  const problem = inputProblem(input);
  return (
    <Modal
      opened
      title={`Schema in ${namespace}`}
      size="xl"
      closeOnClickOutside={!isChanged}
      closeOnEscape={!isChanged}
      onClose={onClose}
    >
      <Stack component="form" onSubmit={submit}>
        <TextInput
          label="Key prefix"
          description="The schema applies to the value of each key that starts with this. Empty means all keys."
          readOnly={base !== null}
          data-autofocus
          value={prefix}
          onChange={(event) => {
            setPrefix(event.target.value);
            setSeen('');
          }}
        />
        <Input.Wrapper
          label="JSON Schema"
          labelElement="div"
          description='For example { "type": "integer", "minimum": 1 }'
        >
          <ValueField
            label="JSON Schema"
            input={input}
            isLarge
            problem={json === '' ? null : problem}
            onChange={({ text }) => setJson(text)}
          />
        </Input.Wrapper>
        {isChanged && seen !== '' && <Diff label="Your change" before={seen} after={json} />}
        <Refusal title="The schema was not saved" error={save.error} />
        <Group justify="end" gap="xs" className="dialog-footer">
          <Button variant="default" onClick={onClose}>
            Cancel
          </Button>
          <Button type="submit" disabled={!isChanged || problem !== null} loading={save.isPending}>
            {save.error instanceof SchemaChanged ? 'Overwrite' : 'Save'}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
