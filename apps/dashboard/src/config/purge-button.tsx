import type { Warned } from '@latchkey/contracts';
import { Button, Modal, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { queryClient } from '../api/queries.js';
import { request } from '../api/request.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { namespaceRoute } from './settings-api.js';
import { Warnings } from './warnings.js';

/** Without `name`, it purges all settings of the namespace. */
type Props = { readonly namespace: string; readonly name: string | null; readonly onPurged?: () => void };

export function PurgeButton({ namespace, name, onPurged }: Props): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const [notes, setNotes] = useState<Warned['notes']>();
  const purge = async (): Promise<void> => {
    const purged = await request<Warned>(`${namespaceRoute(namespace)}/-/purge`, {
      method: 'POST',
      body: JSON.stringify({ key: name ?? undefined }),
    });
    setNotes(purged.notes);
    onPurged?.();
    await queryClient.invalidateQueries({ queryKey: ['history'] });
  };
  return (
    <>
      <Button size="compact-sm" variant="default" onClick={() => setOpen(true)}>
        Purge history…
      </Button>
      {isOpen && (
        <ConfirmDialog
          title={`Purge the history of ${name === null ? `all settings of ${namespace}` : `${namespace}/${name}`}?`}
          confirmLabel="Purge"
          action={purge}
          onClose={() => setOpen(false)}
        >
          <Text>
            Current values stay. Past versions and deleted settings are removed, and can never be rolled back to.
            Backups and disks may still hold them, so replace a secret that has leaked.
          </Text>
        </ConfirmDialog>
      )}
      {notes && (
        <Modal opened title="Purged, but copies of secrets remain" size="lg" onClose={() => setNotes(undefined)}>
          <Warnings warnings={notes} />
        </Modal>
      )}
    </>
  );
}
