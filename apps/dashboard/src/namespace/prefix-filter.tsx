import { Stack, Text, TextInput } from '@mantine/core';
import { useDebouncedCallback } from '@mantine/hooks';
import type { ReactNode } from 'react';
import { Notice } from '../components/tones.js';
import type { Workspace } from './workspace.js';

const DEBOUNCE_MS = 300;

/** Appears when a namespace is larger than one response. */
export function PrefixFilter({
  workspace,
  isCut,
}: {
  readonly workspace: Workspace;
  readonly isCut: boolean;
}): ReactNode {
  const setPrefix = useDebouncedCallback(workspace.setPrefix, DEBOUNCE_MS);
  // While the whole namespace loads again, the field must stay, or it would lose the focus.
  if (!isCut && workspace.prefix === '' && !workspace.settings.isPlaceholderData) return null;
  return (
    <Notice tone="warn" title="Only a part of the settings is loaded">
      <Stack gap="xs">
        <Text>
          {isCut
            ? 'There are more than 10,000 settings or 3 MiB. Give the start of a key to reach the others.'
            : 'These are all the settings with this prefix.'}
        </Text>
        <TextInput
          aria-label="Key prefix"
          placeholder="Key prefix"
          maw={320}
          defaultValue={workspace.prefix}
          onChange={(event) => setPrefix(event.target.value)}
        />
      </Stack>
    </Notice>
  );
}
