import { Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { counted, formatCount } from '../format.js';
import { instanceCountOf, readsKey, type Readers } from '../rollouts/rollouts-api.js';

export function KeyReaders({
  readers,
  name,
}: {
  readonly readers: Readers | undefined;
  readonly name: string;
}): ReactNode {
  const ofKey = readers?.instances.filter((reader) => readsKey(reader, name)) ?? [];
  if (ofKey.length === 0) return null;
  const rejectedCount = instanceCountOf(ofKey.filter(({ state }) => state === 'rejected'));
  return (
    <Text size="xs" c="dimmed" className="wrap">
      Read by {counted(instanceCountOf(ofKey), 'instance')}
      {rejectedCount > 0 && <span className="problem">; {formatCount(rejectedCount)} rejected an update</span>}
    </Text>
  );
}
