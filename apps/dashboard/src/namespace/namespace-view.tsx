import { Anchor, Box, Group, Tabs, Text, Title } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { Tag } from '../components/tones.js';
import { PurgeButton } from '../config/purge-button.js';
import { SettingView } from '../config/setting-view.js';
import { formatCount } from '../format.js';
import { ProblemNotice } from '../problems/problems-panel.js';
import { instanceCountOf, isRunning, useReaders, useRollouts } from '../rollouts/rollouts-api.js';
import { hrefOf, navigate, useRoute } from '../shell/route.js';
import { CompareTab } from './compare-tab.js';
import { DraftBar } from './draft-bar.js';
import { useDraft } from './drafts.js';
import { useOrigins } from './file-origin.js';
import { useMay, useSchemas, useSettings } from './namespace-api.js';
import { ReadersTab } from './readers-tab.js';
import { RolloutsTab } from './rollouts-tab.js';
import { SchemasTab } from './schemas-tab.js';
import { useSecretKeys } from './secret-copies.js';
import { useCatchUp } from './use-catch-up.js';
import { ValuesTab } from './values-tab.js';
import type { Workspace } from './workspace.js';

const TABS = [
  { id: 'values', title: 'Values', Content: ValuesTab },
  { id: 'compare', title: 'Compare', Content: CompareTab },
  { id: 'schemas', title: 'Schemas', Content: SchemasTab },
  { id: 'instances', title: 'Instances', Content: ReadersTab },
  { id: 'rollouts', title: 'Roll-outs', Content: RolloutsTab },
] as const;

type Props = { readonly namespace: string; readonly openKey: string | null };

export function NamespaceView({ namespace, openKey }: Props): ReactNode {
  const { options } = useRoute();
  const tab = TABS.find(({ id }) => id === options.get('tab')) ?? TABS[0];
  const [prefix, setPrefix] = useState('');
  const [refusals, setRefusals] = useState<Workspace['refusals']>(new Map());
  const settings = useSettings(namespace, prefix);
  const workspace: Workspace = {
    namespace,
    canWrite: useMay('write', namespace),
    canEdit: useMay('plan', namespace),
    settings,
    origins: useOrigins(namespace, openKey ?? prefix, settings.isSuccess),
    secretKeys: useSecretKeys(settings.data),
    schemas: useSchemas(namespace),
    readers: useReaders(namespace),
    rollouts: useRollouts(namespace),
    draft: useDraft(namespace),
    refusals,
    prefix,
    setPrefix,
  };
  useCatchUp(workspace);
  const kept = [...options].filter(([name]) => name !== 'name' && name !== 'rollout');
  const open = (id: string | null): void =>
    navigate('config', namespace, { ...Object.fromEntries(kept), tab: id ?? '' });
  return (
    <>
      <Group gap="xs">
        <Anchor size="sm" href={hrefOf('config')}>
          All namespaces
        </Anchor>
        <Text c="dimmed">/</Text>
        <Title order={2} size="h4" className="wrap">
          {namespace}
        </Title>
        {!workspace.canWrite && <Tag tone="plain">{workspace.canEdit ? 'plan only' : 'read only'}</Tag>}
        {workspace.canWrite && openKey === null && (
          <Box ml="auto">
            <PurgeButton namespace={namespace} name={null} />
          </Box>
        )}
      </Group>
      <ProblemNotice kind="setting" name={namespace} />
      <Tabs value={tab.id} onChange={open}>
        <Tabs.List mb="md">
          {TABS.map(({ id, title }) => (
            <Tabs.Tab key={id} value={id} mih={42} rightSection={badgeOf(id, workspace)}>
              {title}
            </Tabs.Tab>
          ))}
        </Tabs.List>
        {TABS.map(({ id, Content }) => (
          <Tabs.Panel key={id} value={id}>
            {id === tab.id &&
              (openKey === null ? (
                <Content workspace={workspace} />
              ) : (
                <SettingView key={openKey} workspace={workspace} path={`${namespace}/${openKey}`} />
              ))}
          </Tabs.Panel>
        ))}
      </Tabs>
      <DraftBar workspace={workspace} onRefusals={setRefusals} />
    </>
  );
}

function badgeOf(id: (typeof TABS)[number]['id'], { readers, rollouts }: Workspace): ReactNode {
  if (id === 'rollouts') return rollouts.data?.rollouts.some(isRunning) === true && <Tag tone="accent">running</Tag>;
  if (id !== 'instances') return null;
  const rejectedCount = instanceCountOf(readers.data?.instances.filter(({ state }) => state === 'rejected') ?? []);
  return rejectedCount > 0 && <Tag tone="bad">{formatCount(rejectedCount)} rejected</Tag>;
}
