import type { SettingTreeEntry } from '@latchkey/contracts';
import { Group, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { DataTable } from '../components/data-table.js';
import { Listing } from '../components/listing.js';
import { NameLink } from '../components/name-link.js';
import { Empty, Panel } from '../components/panel.js';
import { formatCount } from '../format.js';
import { RolloutTable } from '../rollouts/rollout-table.js';
import { useRollouts } from '../rollouts/rollouts-api.js';
import { navigate } from '../shell/route.js';
import { summaryOf } from './change-list.js';
import { changesOf, useUnsavedDrafts } from './drafts.js';
import { NamespaceForm } from './namespace-form.js';

export function NamespaceList(): ReactNode {
  const unsaved = useUnsavedDrafts();
  const rollouts = useRollouts().data?.rollouts ?? [];
  const open = (name: string): void => navigate('workbench', name);
  return (
    <>
      {unsaved.length > 0 && (
        <Panel title="Your drafts">
          {unsaved.map(([namespace, draft]) => (
            <Group key={namespace} gap="sm">
              <NameLink page="workbench" name={namespace} />
              <Text c="dimmed">{summaryOf(changesOf(draft))}</Text>
            </Group>
          ))}
        </Panel>
      )}
      <Panel
        title="Namespaces"
        actions={<NamespaceForm label="Existing or new namespace" verb="Open" onSubmit={open} />}
      >
        <Listing<SettingTreeEntry>
          path="settings"
          search=""
          empty={<Empty title="No namespaces">Open a new one to add settings or import a file.</Empty>}
        >
          {(folders) => (
            <DataTable
              label="Namespaces"
              rows={folders}
              keyOf={({ path }) => path}
              columns={{
                Namespace: ({ path }) => <NameLink page="workbench" name={path.slice(0, -1)} />,
                Settings: ({ count }) => formatCount(count ?? 0),
              }}
            />
          )}
        </Listing>
      </Panel>
      {rollouts.length > 0 && (
        <Panel title="Roll-outs">
          <RolloutTable rollouts={rollouts} showsNamespace />
        </Panel>
      )}
    </>
  );
}
