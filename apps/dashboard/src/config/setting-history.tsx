import { Button, Group, Stack, Text, Timeline } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { Pager } from '../components/listing.js';
import { Panel } from '../components/panel.js';
import { Tag } from '../components/tones.js';
import { formatTime } from '../format.js';
import { Diff } from './diff.js';
import { textOf, type History, type Version } from './settings-api.js';

const PAGE_SIZE = 10;

type Props = {
  readonly history: History;
  readonly onRestore: ((target: Version) => void) | null;
  readonly actions: ReactNode;
};

/** Newest first, each version as a diff against the one before it. */
export function SettingHistory({ history, onRestore, actions }: Props): ReactNode {
  const [offset, setOffset] = useState(0);
  const versions = history.versions.toReversed();
  return (
    <Panel title="History" actions={actions}>
      <Timeline bulletSize={12} lineWidth={2} active={offset === 0 ? 0 : -1}>
        {versions.slice(offset, offset + PAGE_SIZE).map((version, index) => (
          <Timeline.Item key={version.revision} mt={index === 0 ? 4 : 'lg'}>
            <Stack gap={6} pos="relative" top={-5}>
              <Group gap="xs">
                <Text fw={600}>Revision {version.revision}</Text>
                {version === versions[0] && <Tag tone="good">current</Tag>}
                {version.type === 'delete' && <Tag tone="bad">deleted</Tag>}
                {version.revealError !== undefined && <Tag tone="bad">cannot be decrypted</Tag>}
                <Text c="dimmed" flex={1} className="wrap">
                  {[version.updatedAt && formatTime(version.updatedAt), version.author, version.comment]
                    .filter(Boolean)
                    .join(' · ')}
                </Text>
                {onRestore !== null && version !== versions[0] && version.type === 'set' && (
                  <Button
                    size="compact-sm"
                    variant="default"
                    aria-label={`Roll back to revision ${version.revision}`}
                    onClick={() => onRestore(version)}
                  >
                    Roll back
                  </Button>
                )}
              </Group>
              <Diff
                label={`Revision ${version.revision}`}
                before={textOf(versions[offset + index + 1])}
                after={textOf(version)}
              />
            </Stack>
          </Timeline.Item>
        ))}
      </Timeline>
      <Pager total={versions.length} offset={offset} size={PAGE_SIZE} onChange={setOffset} />
      {history.more && <Text c="dimmed">For older versions, run latchkey config history.</Text>}
    </Panel>
  );
}
