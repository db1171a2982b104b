import type { BrowsePage, SettingTreeEntry } from '@latchkey/contracts';
import { Button, Group, TextInput } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useId, useState, type ReactNode, type SyntheticEvent } from 'react';
import { request } from '../api/request.js';

const MAX_SUGGESTIONS = 200;

type Props = {
  readonly label: string;
  readonly verb: string;
  readonly initial?: string;
  readonly onSubmit: (namespace: string) => void;
};

/** Suggests the namespaces that exist, and takes any other name too. */
export function NamespaceForm({ label, verb, initial = '', onSubmit }: Props): ReactNode {
  const [name, setName] = useState(initial);
  const listId = useId();
  const known = useQuery({
    queryKey: ['namespaces'],
    queryFn: () => request<BrowsePage<SettingTreeEntry>>('browse/settings', { query: { limit: MAX_SUGGESTIONS } }),
  });
  const hasSlash = name.includes('/');
  const submit = (event: SyntheticEvent): void => {
    event.preventDefault();
    onSubmit(name.trim());
  };
  return (
    <Group component="form" gap="xs" align="start" wrap="nowrap" w="22rem" maw="100%" onSubmit={submit}>
      <TextInput
        aria-label={label}
        placeholder={label}
        list={listId}
        flex={1}
        miw={0}
        value={name}
        error={hasSlash && 'A namespace has no slash.'}
        onChange={(event) => setName(event.target.value)}
      />
      <datalist id={listId}>
        {known.data?.items.map(({ path }) => (
          <option key={path} value={path.slice(0, -1)} />
        ))}
      </datalist>
      <Button type="submit" variant="default" flex="none" disabled={name.trim() === '' || hasSlash}>
        {verb}
      </Button>
    </Group>
  );
}
