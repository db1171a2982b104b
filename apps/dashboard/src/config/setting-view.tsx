import type { SettingSummary } from '@latchkey/contracts';
import { Button, CloseButton, Code, Stack, Text } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import { useLive } from '../api/queries.js';
import { Loaded } from '../components/loaded.js';
import { Panel } from '../components/panel.js';
import { Notice, Tag } from '../components/tones.js';
import { hrefOf, navigate } from '../shell/route.js';
import { RestoreDialog, type Restoration } from './rollback-dialogs.js';
import { SettingEditor, type Draft } from './setting-editor.js';
import { SettingHistory } from './setting-history.js';
import { fetchHistory, namespaceOf, useHistory } from './settings-api.js';

export function SettingView({ path }: { readonly path: string }): ReactNode {
  const query = useLive<{ readonly setting: SettingSummary | null }>('browse/setting', { path });
  return (
    <Stack>
      <Loaded query={query}>{({ setting }) => <Setting path={path} setting={setting} />}</Loaded>
    </Stack>
  );
}

function Setting({ path, setting }: { readonly path: string; readonly setting: SettingSummary | null }): ReactNode {
  const {
    revision = 0,
    preview = null,
    lease = null,
    secret = false,
    canWrite = true,
    canReveal = false,
  } = setting ?? {};
  const masked = useHistory(path, revision);
  // Not a query: a reveal is audited, so it must happen only on request. A new revision masks the value again.
  const reveal = useMutation({ mutationFn: (upTo: number) => fetchHistory(path, upTo, true) });
  const revealed = reveal.variables === revision ? reveal.data : undefined;
  const history = revealed ?? masked.data;
  const current = history?.versions.at(-1);
  // Kept here, so that it survives a failed load of the history.
  const [draft, setDraft] = useState<Draft | null>(null);
  const [restoration, setRestoration] = useState<Restoration | null>(null);
  const actions = (
    <>
      {secret && <Tag tone="warn">secret</Tag>}
      {preview === null && <Tag tone="plain">{setting === null ? 'new' : 'deleted'}</Tag>}
      {!canWrite && <Tag tone="plain">read only</Tag>}
      {canReveal && history?.versions.some((version) => version.secret) && (
        <Button
          size="compact-sm"
          variant="default"
          onClick={() => (revealed ? reveal.reset() : reveal.mutate(revision))}
        >
          {revealed ? 'Hide' : 'Reveal'}
        </Button>
      )}
      {canWrite && current?.type === 'set' && (
        <Button size="compact-sm" variant="default" onClick={() => setRestoration({ current, target: undefined })}>
          Delete
        </Button>
      )}
      <NamespaceLink path={path} />
      <CloseButton aria-label="Back to recent changes" onClick={() => navigate('config')} />
    </>
  );
  const isMasked = current?.secret === true && (revealed === undefined || current.revealError !== undefined);
  return (
    <>
      <Panel title={path} actions={actions}>
        {reveal.error !== null && (
          <Notice tone="bad" title="Could not reveal">
            {reveal.error.message}
          </Notice>
        )}
        {lease !== null && <Text c="dimmed">This value ends with the lease {lease}. Saving makes it permanent.</Text>}
        {history === undefined && preview !== null && (
          <Code className="wrap" p="xs">
            {preview}
          </Code>
        )}
        <Loaded query={masked}>
          {() => <SettingEditor {...{ path, current, isMasked, canWrite, draft }} onDraft={setDraft} />}
        </Loaded>
      </Panel>
      {history && current && (
        <SettingHistory
          history={history}
          onRestore={canWrite ? (target) => setRestoration({ current, target }) : null}
        />
      )}
      {restoration !== null && <RestoreDialog path={path} {...restoration} onClose={() => setRestoration(null)} />}
    </>
  );
}

function NamespaceLink({ path }: { readonly path: string }): ReactNode {
  return (
    <Button component="a" size="compact-sm" variant="default" href={hrefOf('workbench', namespaceOf(path))}>
      Open the namespace
    </Button>
  );
}
