import type { SyncedKey } from '@latchkey/contracts';
import { Button, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { useShowSaved } from '../config/saved.js';
import { restoreSetting, useNote } from '../config/settings-api.js';
import { AbortWarning } from '../rollouts/running-notice.js';
import { ValuePreview } from './change-list.js';
import { handEditText } from './file-origin.js';

type Props = { readonly namespace: string; readonly origin: SyncedKey };

/** Brings back a file's key that was deleted by hand. It is a rollback, because the page has only the start of the value. */
export function RestoreButton({ namespace, origin }: Props): ReactNode {
  const { key, fileName, filePreview, fileRevision: revision } = origin;
  const [isOpen, setOpen] = useState(false);
  const note = useNote(`restore the value of ${fileName}`);
  const showSaved = useShowSaved();
  if (revision === null) return null;
  const path = `${namespace}/${key}`;
  const restore = async (): Promise<void> =>
    showSaved({
      ...(await restoreSetting({ path, current: undefined, note }, { type: 'set', revision }, true)),
      namespace,
    });
  return (
    <>
      <Button size="compact-sm" variant="default" aria-label={`Restore ${key}`} onClick={() => setOpen(true)}>
        Restore
      </Button>
      {isOpen && (
        <ConfirmDialog
          title={`Restore ${path}?`}
          confirmLabel="Restore"
          action={restore}
          onClose={() => setOpen(false)}
        >
          <AbortWarning path={path} />
          <Text className="wrap">{handEditText(origin)}</Text>
          <Text className="wrap">The setting returns at once to the value that {fileName} had at the last sync:</Text>
          <ValuePreview text={filePreview ?? ''} />
        </ConfirmDialog>
      )}
    </>
  );
}
