import { Text } from '@mantine/core';
import type { ReactNode } from 'react';
import type { TypeChange } from './value-types.js';

const MAX_NAMED = 3;

export function TypeWarning({ changes }: { readonly changes: readonly TypeChange[] }): ReactNode {
  if (changes.length === 0) return null;
  const named = changes
    .slice(0, MAX_NAMED)
    .map(({ path, from, to }) => `${path === '' ? 'The type' : path} changes from ${from} to ${to}.`);
  if (changes.length > MAX_NAMED) named.push(`${changes.length - MAX_NAMED} more fields change their type.`);
  return (
    <Text size="xs" fw={600} c="var(--warn)" className="wrap" role="status">
      {named.join(' ')}
    </Text>
  );
}
