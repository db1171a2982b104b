import type { InstanceInfo, Labels } from '@latchkey/contracts';
import { Group, Text } from '@mantine/core';
import type { ReactNode } from 'react';

type Named = Pick<InstanceInfo, 'name' | 'host' | 'pid'>;

/** A session that never described itself has an empty name, and is shown by its `lease`. */
export function InstanceName({ name, host, pid, lease }: Named & { readonly lease: string }): ReactNode {
  if (name === '') return <Text className="wrap">session {lease}</Text>;
  return (
    <div className="instance">
      <Text className="wrap" fw={500} lineClamp={2} title={name}>
        {name}
      </Text>
      <Text className="wrap" size="xs" c="dimmed" lineClamp={2} title={host}>
        <bdi>{host}</bdi>, pid {pid}
      </Text>
    </div>
  );
}

export const labelTexts = (labels: Labels): readonly string[] =>
  Object.entries(labels).map(([name, value]) => `${name}=${value}`);

export function LabelList({ labels }: { readonly labels: Labels }): ReactNode {
  const texts = labelTexts(labels);
  if (texts.length === 0) return null;
  return (
    <Group gap={4} maw={360}>
      {texts.map((text) => (
        <span key={text} className="label tinted wrap" data-tone="plain">
          {text}
        </span>
      ))}
    </Group>
  );
}

/** `search` is in lower case. `cells` are the other things that its row shows. */
export const matchesInstance = (
  { name, host, pid, labels }: InstanceInfo,
  search: string,
  cells: readonly (string | number | null)[],
): boolean => [name, `${host}, pid ${pid}`, ...labelTexts(labels), ...cells].join('\n').toLowerCase().includes(search);
