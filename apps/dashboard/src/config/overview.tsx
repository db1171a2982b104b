import type { Problem, SettingTreeEntry } from '@latchkey/contracts';
import { Group, NavLink, Stack, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { Listing } from '../components/listing.js';
import { NameLink } from '../components/name-link.js';
import { Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { Tag } from '../components/tones.js';
import { formatCount } from '../format.js';
import { summaryOf } from '../namespace/change-list.js';
import { changesOf, useUnsavedDrafts } from '../namespace/drafts.js';
import { NamespaceForm } from '../namespace/namespace-form.js';
import { useProblemsOf } from '../problems/use-problems.js';
import { RolloutTable } from '../rollouts/rollout-table.js';
import { isRunning, useRollouts } from '../rollouts/rollouts-api.js';
import { hrefOf, navigate } from '../shell/route.js';
import { RecentChanges } from './recent-changes.js';
import { SavedNotice } from './saved.js';

export function Overview(): ReactNode {
  const [search, setSearch] = useState('');
  const unsaved = useUnsavedDrafts();
  const problems = useProblemsOf('setting');
  const troubled = search === '' ? [...problems.values()] : [];
  const isOther = ({ path }: SettingTreeEntry): boolean => !troubled.some(({ name }) => path === `${name}/`);
  const rollouts = useRollouts().data?.rollouts ?? [];
  const isRolling = rollouts.some(isRunning);
  const rolloutPanel = rollouts.length > 0 && search === '' && (
    <Panel title="Roll-outs">
      <RolloutTable rollouts={rollouts} showsNamespace />
    </Panel>
  );
  return (
    <>
      <div className="split">
        <Panel title={search === '' ? 'Namespaces' : 'Settings'}>
          <SearchBox label="Search all settings" onSearch={setSearch} />
          {troubled.length > 0 && <ul className="names">{troubled.map(linkToProblem)}</ul>}
          <Listing<SettingTreeEntry> path="settings" search={search} empty={<Text c="dimmed">No namespaces</Text>}>
            {(entries) => <ul className="names">{entries.filter(isOther).map(linkTo)}</ul>}
          </Listing>
          <NamespaceForm label="Open or create" verb="Open" onSubmit={(name) => navigate('config', name)} />
        </Panel>
        <Stack>
          {unsaved.length > 0 && (
            <Panel title="Your drafts">
              {unsaved.map(([namespace, draft]) => (
                <Group key={namespace} gap="sm">
                  <NameLink page="config" name={namespace} />
                  <Text c="dimmed">{summaryOf(changesOf(draft))}</Text>
                </Group>
              ))}
            </Panel>
          )}
          {isRolling && rolloutPanel}
          <RecentChanges search={search} />
          {!isRolling && rolloutPanel}
        </Stack>
      </div>
      <div className="draft-bar">
        <SavedNotice />
      </div>
    </>
  );
}

function linkToProblem({ name, cause }: Problem): ReactNode {
  const tag = <Tag tone="bad">problem</Tag>;
  return (
    <li key={name}>
      <NavLink className="wrap" href={hrefOf('config', name)} label={name} description={cause} rightSection={tag} />
    </li>
  );
}

/** A namespace with its size, or a setting that the search found. */
function linkTo({ path, count }: SettingTreeEntry): ReactNode {
  const name = count === null ? path : path.slice(0, -1);
  return (
    <li key={path}>
      <NavLink className="wrap" href={hrefOf('config', name)} label={name} rightSection={count && formatCount(count)} />
    </li>
  );
}
