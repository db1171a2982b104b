import type { GroupStatus } from '@latchkey/job-status';
import { Group, Progress, Stack, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { formatCount } from '../format.js';

/** More would push the other groups off the screen. The group's own panel lists all. */
const MAX_MEMBERS = 4;

/** How many partitions each member holds, largest share first. */
export function Shares({ group: { members, partitions } }: { readonly group: GroupStatus }): ReactNode {
  const sorted = members.toSorted((one, other) => other.share - one.share);
  const others = sorted.slice(MAX_MEMBERS).map(({ share }) => share);
  const range = [...new Set([others.at(-1), others[0]])].join(' to ');
  return (
    <Stack gap={2}>
      {sorted.slice(0, MAX_MEMBERS).map(({ id, share, instance }) => (
        <Group key={id} gap="xs" wrap="nowrap">
          <Progress flex="0 0 3rem" aria-label="Share" value={(100 * share) / Math.max(1, partitions.length)} />
          <Text size="xs" fw={600} flex="none">
            {formatCount(share)}
          </Text>
          <Text size="xs" c="dimmed" className="wrap" lineClamp={2}>
            {instance?.name ? `${instance.name} on ${instance.host}, pid ${instance.pid}` : `session ${id}`}
          </Text>
        </Group>
      ))}
      {others.length > 0 && (
        <Text size="xs" c="dimmed">
          and {formatCount(others.length)} more with {range}
          {others.length > 1 && ' each'}
        </Text>
      )}
    </Stack>
  );
}
