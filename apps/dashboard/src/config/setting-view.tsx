import type { SettingSummary } from '@latchkey/contracts';
import { Button, Checkbox, CloseButton, Code, Group, Stack, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { useLive } from '../api/queries.js';
import { useAction } from '../api/use-action.js';
import { Loaded } from '../components/loaded.js';
import { Panel } from '../components/panel.js';
import { Notice } from '../components/tones.js';
import type { Stored } from '../namespace/edit.js';
import { lookUp } from '../namespace/namespace-api.js';
import { editorOf, type Editor } from '../namespace/setting-editor.js';
import type { Workspace } from '../namespace/workspace.js';
import { AbortWarning } from '../rollouts/running-notice.js';
import { navigate } from '../shell/route.js';
import { PurgeButton } from './purge-button.js';
import { RestoreDialog, type Restoration } from './rollback-dialogs.js';
import { SettingHistory } from './setting-history.js';
import { fetchHistory, keyOf, textOf, useHistory, type Version } from './settings-api.js';

type Summary = { readonly setting: SettingSummary | null };
type Props = { readonly workspace: Workspace; readonly path: string };

/** One setting with its history. Its edits go into the draft of the namespace. */
export function SettingView(props: Props): ReactNode {
  const summary = useLive<Summary>('browse/setting', { path: props.path });
  return (
    <Stack>
      <Loaded query={summary}>{({ setting }) => <Setting {...props} setting={setting} />}</Loaded>
    </Stack>
  );
}

function Setting({ workspace, path, setting }: Props & Summary): ReactNode {
  const { namespace, canWrite, settings } = workspace;
  const { revision = 0, preview = null, canReveal = false } = setting ?? {};
  const key = keyOf(path);
  const masked = useHistory(path, revision);
  // Not a query: a reveal is audited, so it must happen only on request. A new revision masks the value again.
  const reveal = useAction({ mutationFn: (upTo: number) => fetchHistory(path, upTo, true) });
  const revealed = reveal.variables === revision ? reveal.data : undefined;
  const history = revealed ?? masked.data;
  const current = history?.versions.at(-1);
  const [restoration, setRestoration] = useState<Restoration | null>(null);
  // The listing of a large namespace may not reach the key.
  const stored = (settings.data && lookUp(settings.data, key)) ?? storedOf(current);
  const isRevealed = revealed && current?.revision === stored.revision && current.revealError === undefined;
  const editor = editorOf(workspace, key, stored, { revealedJson: isRevealed ? textOf(current) : null, isLarge: true });
  const actions = (
    <>
      {history && editor.tags}
      {canReveal && history?.versions.some((version) => version.secret) && (
        <Button
          size="compact-sm"
          variant="default"
          onClick={() => (revealed ? reveal.reset() : reveal.mutate(revision))}
        >
          {revealed ? 'Hide' : 'Reveal'}
        </Button>
      )}
      <CloseButton aria-label="Back to all values" onClick={() => navigate('config', namespace)} />
    </>
  );
  return (
    <>
      <Panel title={key || '(empty name)'} actions={actions}>
        {reveal.error !== null && (
          <Notice tone="bad" title="Could not reveal">
            {reveal.error.message}
          </Notice>
        )}
        {canWrite && <AbortWarning path={path} />}
        {history === undefined && preview !== null && (
          <Code className="wrap" p="xs">
            {preview}
          </Code>
        )}
        <Loaded query={masked}>{() => <Fields editor={editor} stored={stored} />}</Loaded>
      </Panel>
      {history && current && (
        <SettingHistory
          history={history}
          actions={canWrite && <PurgeButton namespace={namespace} name={key} onPurged={reveal.reset} />}
          onRestore={canWrite ? (target) => setRestoration({ current, target }) : null}
        />
      )}
      {restoration !== null && <RestoreDialog path={path} {...restoration} onClose={() => setRestoration(null)} />}
    </>
  );
}

function Fields({ editor, stored }: { readonly editor: Editor; readonly stored: Stored }): ReactNode {
  const { value, type, action, secret, setSecret } = editor;
  return (
    <>
      {editor.notes}
      {stored.revision === 0 && <Text c="dimmed">This setting does not exist.</Text>}
      {value}
      {action && (
        <Group gap="sm">
          {type}
          <Checkbox
            label="Secret"
            mr="auto"
            checked={secret}
            disabled={stored.secret}
            onChange={({ target }) => setSecret(target.checked)}
          />
          {action}
        </Group>
      )}
    </>
  );
}

function storedOf(version: Version | undefined): Stored {
  const { revision = 0, secret = false, type = 'delete' } = version ?? {};
  if (type === 'delete') return { revision: 0, asOf: revision, json: null, secret: false };
  return { revision, asOf: revision, json: secret ? null : textOf(version), secret };
}
