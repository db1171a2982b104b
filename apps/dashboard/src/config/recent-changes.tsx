import type { SettingSummary } from '@latchkey/contracts';
import { Button, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { DataTable } from '../components/data-table.js';
import { Listing } from '../components/listing.js';
import { NameLink } from '../components/name-link.js';
import { Empty, Panel } from '../components/panel.js';
import { Tag } from '../components/tones.js';
import { formatTime } from '../format.js';
import { UndoDialog } from './rollback-dialogs.js';

export function RecentChanges({ search }: { readonly search: string }): ReactNode {
  const [undone, setUndone] = useState<SettingSummary | null>(null);
  const empty = (
    <Empty title="No changes yet" command="latchkey config set payments/limits/max 100">
      The latest change of each setting appears here, ready to be undone.
    </Empty>
  );
  return (
    <Panel title="Recent changes">
      <Listing<SettingSummary> path="changes" search={search} empty={empty}>
        {(changes) => (
          <DataTable
            label="Recent changes"
            rows={changes}
            keyOf={({ path }) => path}
            columns={{
              Setting: ({ path }) => <NameLink page="config" name={path} />,
              Value: ({ preview }) =>
                preview === null ? (
                  <Tag tone="bad">deleted</Tag>
                ) : (
                  <Text className="mono wrap" miw="8rem" maw={180} lineClamp={1}>
                    {preview}
                  </Text>
                ),
              Author: ({ author, comment }) => (
                <>
                  <Text className="wrap" maw={180}>
                    {author || '–'}
                  </Text>
                  <Text className="wrap" size="xs" c="dimmed" maw={180} lineClamp={2}>
                    {comment}
                  </Text>
                </>
              ),
              Time: ({ updatedAtMs }) => formatTime(updatedAtMs),
              Action: (change) =>
                change.canWrite ? (
                  <Button
                    size="compact-sm"
                    variant="default"
                    aria-label={`Undo the change of ${change.path}`}
                    onClick={() => setUndone(change)}
                  >
                    Undo
                  </Button>
                ) : null,
            }}
          />
        )}
      </Listing>
      {undone !== null && <UndoDialog path={undone.path} revision={undone.revision} onClose={() => setUndone(null)} />}
    </Panel>
  );
}
