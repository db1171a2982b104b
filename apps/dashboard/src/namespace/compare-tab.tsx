import type { SecretNames } from '@latchkey/config/rules';
import { Button, Checkbox, Group, Text } from '@mantine/core';
import { useMemo, useState, type ReactNode } from 'react';
import { DataTable } from '../components/data-table.js';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { Empty, Panel } from '../components/panel.js';
import { Tag, type Tone } from '../components/tones.js';
import { textOf } from '../config/settings-api.js';
import { formatCount } from '../format.js';
import { navigate, useRoute } from '../shell/route.js';
import { ValuePreview } from './change-list.js';
import { compare, shownOf, type Compared, type Verdict } from './comparison.js';
import { dropEdits, putEdits } from './drafts.js';
import type { Edit } from './edit.js';
import { lookUp, useSettings, type Entry, type Settings } from './namespace-api.js';
import { NamespaceForm } from './namespace-form.js';
import { PrefixFilter } from './prefix-filter.js';
import { namesOf, useSecretKeys } from './secret-copies.js';
import { inputOf } from './typed-input.js';
import type { Workspace } from './workspace.js';

const PAGE_SIZE = 25;
const VERDICTS: Readonly<Record<Verdict, readonly [Tone, string]>> = {
  same: ['plain', 'same'],
  differs: ['accent', 'differs'],
  otherType: ['warn', 'type differs'],
  onlyHere: ['good', 'only here'],
  onlyThere: ['bad', 'missing here'],
  secret: ['plain', 'secret, not compared'],
};

export function CompareTab({ workspace }: { readonly workspace: Workspace }): ReactNode {
  const other = useRoute().options.get('with') ?? '';
  const choose = (name: string): void => navigate('config', workspace.namespace, { tab: 'compare', with: name });
  return (
    <Panel
      title="Compare"
      actions={<NamespaceForm key={other} label="Other namespace" verb="Compare" initial={other} onSubmit={choose} />}
    >
      {other === '' ? (
        <Empty title="Choose a namespace to compare with">For example, compare production with staging.</Empty>
      ) : (
        <Comparison key={other} workspace={workspace} other={other} />
      )}
    </Panel>
  );
}

type Props = { readonly workspace: Workspace; readonly other: string };

function Comparison({ workspace, other }: Props): ReactNode {
  const theirs = useSettings(other, workspace.prefix);
  const theirSecretKeys = useSecretKeys(theirs.data);
  const secrets = useMemo(
    () => namesOf(workspace.secretKeys, theirSecretKeys),
    [workspace.secretKeys, theirSecretKeys],
  );
  return (
    <>
      <PrefixFilter
        workspace={workspace}
        isCut={theirs.data?.more === true || workspace.settings.data?.more === true}
      />
      <Loaded query={workspace.settings}>
        {(here) => (
          <Loaded query={theirs}>{(there) => <Differences {...{ workspace, other, here, there, secrets }} />}</Loaded>
        )}
      </Loaded>
    </>
  );
}

const cell = (entry: Entry | undefined, secrets: SecretNames): ReactNode =>
  entry && <ValuePreview text={shownOf(entry, secrets)} />;

/** Null for a value that the page does not have exactly, or does not show in full. */
function copyOf({ key, there, verdict }: Compared, here: Settings, secrets: SecretNames): Edit | null {
  if (there === undefined || there.secret === true || there.raw === true || verdict === 'same' || verdict === 'secret')
    return null;
  if (shownOf(there, secrets) !== textOf(there)) return null;
  const base = lookUp(here, key);
  return base === undefined ? null : { key, base, input: inputOf(textOf(there)), secret: false };
}

/** One button for both actions, so that it keeps the focus. */
function copyButton({ namespace, draft }: Workspace, key: string, copy: Edit | null): ReactNode {
  const isDrafted = draft.edits.has(key);
  if (copy === null && !isDrafted) return null;
  const act = (): void => (isDrafted || copy === null ? dropEdits(namespace, [key]) : putEdits(namespace, [copy]));
  return (
    <Button size="compact-sm" variant="default" aria-label={`${isDrafted ? 'Revert' : 'Copy'} ${key}`} onClick={act}>
      {isDrafted ? 'Revert' : 'Copy to draft'}
    </Button>
  );
}

function Differences({
  workspace,
  other,
  here,
  there,
  secrets,
}: Props & Readonly<Record<'here' | 'there', Settings>> & { readonly secrets: SecretNames }): ReactNode {
  const { namespace, canEdit, draft } = workspace;
  const [showsSame, setShowsSame] = useState(false);
  const all = useMemo(() => compare(here, there), [here, there]);
  const unequal = all.filter(({ verdict }) => verdict !== 'same');
  const secretCount = all.filter(({ verdict }) => verdict === 'secret').length;
  const copies = unequal.flatMap((row) => (draft.edits.has(row.key) ? [] : (copyOf(row, here, secrets) ?? [])));
  return (
    <>
      <Group gap="sm">
        <Text c="dimmed" mr="auto">
          {there.entries.size === 0 && there.prefix === '' && `${other} has no settings. `}
          {formatCount(unequal.length - secretCount)} different, {formatCount(all.length - unequal.length)} the same
          {secretCount > 0 && `, ${formatCount(secretCount)} not compared`}
        </Text>
        <Checkbox
          label="Show equal values"
          checked={showsSame}
          onChange={({ target }) => setShowsSame(target.checked)}
        />
        {canEdit && (
          <Button
            size="compact-sm"
            variant="default"
            disabled={copies.length === 0}
            onClick={() => putEdits(namespace, copies)}
          >
            Copy all to draft
          </Button>
        )}
      </Group>
      <Paged items={showsSame ? all : unequal} size={PAGE_SIZE}>
        {(page) => (
          <DataTable
            label="Comparison"
            rows={page}
            keyOf={({ key }) => key}
            columns={{
              Key: ({ key }) => (
                <Text className="mono wrap" miw="8rem">
                  {key}
                </Text>
              ),
              [`Here: ${namespace}`]: (row: Compared) => cell(row.here, secrets),
              [`There: ${other}`]: (row: Compared) => cell(row.there, secrets),
              Difference: ({ verdict }) => <Tag tone={VERDICTS[verdict][0]}>{VERDICTS[verdict][1]}</Tag>,
              ...(canEdit
                ? { Action: (row: Compared) => copyButton(workspace, row.key, copyOf(row, here, secrets)) }
                : {}),
            }}
          />
        )}
      </Paged>
    </>
  );
}
