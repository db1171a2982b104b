import type { QueueEntrySummary, STALLED_LABEL } from '@latchkey/contracts';
import { Group, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { Tag } from '../components/tones.js';
import { InstanceName } from '../instances/instance-name.js';

/** The dashboard imports only types of the contracts. */
const STALLED: typeof STALLED_LABEL = 'latchkey/stalled-since';

type Props = Pick<QueueEntrySummary, 'owner' | 'lease' | 'instance'> & Partial<QueueEntrySummary>;

/** The instance and the owner are what the client says they are; the identity is authenticated. */
export function Owner({
  owner,
  lease,
  instance,
  identity,
  mode,
  weight,
  delayed,
  ttlMs,
  remainingMs,
}: Props): ReactNode {
  const text = readable(owner ?? '');
  const left = remainingMs === undefined ? '' : `${formatDuration(remainingMs)} left of `;
  return (
    <Group gap={6} maw={360}>
      <div>
        {(text !== '' || instance === null) && (
          <Text className="wrap" lineClamp={2} title={owner ?? undefined}>
            {text || `session ${lease}`}
          </Text>
        )}
        {instance !== null && <InstanceName {...instance} lease={lease} />}
      </div>
      {instance?.labels[STALLED] !== undefined && <Tag tone="bad">main thread blocked</Tag>}
      {typeof identity === 'string' && <Tag tone="accent">{identity}</Tag>}
      {mode === 'shared' && <Tag tone="plain">shared</Tag>}
      {mode === 'semaphore' && <Tag tone="plain">{weight === 1 ? '1 permit' : `${weight} permits`}</Tag>}
      {ttlMs !== undefined && <Tag tone="plain">{`timed, ${left}${formatDuration(ttlMs)}`}</Tag>}
      {delayed === true && <Tag tone="warn">expired, in lock delay</Tag>}
    </Group>
  );
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));

function readable(json: string): string {
  try {
    const value: unknown = JSON.parse(json);
    if (typeof value !== 'object' || Array.isArray(value)) return typeof value === 'string' ? value : json;
    return Object.entries(value ?? {})
      .map(([name, field]) => `${name}: ${textOf(field)}`)
      .join(', ');
  } catch {
    return json;
  }
}
