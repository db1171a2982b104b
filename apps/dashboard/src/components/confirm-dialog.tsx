import { Button, Group, Modal, Stack } from '@mantine/core';
import { useEffect, useRef, type ReactNode } from 'react';
import { hasCode } from '../api/request.js';
import { useAction } from '../api/use-action.js';
import { Notice } from './tones.js';

type Props = {
  readonly title: string;
  readonly confirmLabel: string;
  /** Null while there is nothing to confirm. */
  readonly action: (() => Promise<unknown>) | null;
  readonly onClose: () => void;
  readonly children: ReactNode;
};

/**
 * Mantine returns the focus when a dialog closes, but not when it unmounts.
 * @returns a function that sends the focus to the opener's panel instead
 */
export function useFocusRestore(): () => void {
  const target = useRef(document.activeElement);
  // Found now, because the action may detach the opener.
  const panel = useRef(target.current?.closest('section') ?? null);
  useEffect(
    () => () => {
      if (target.current instanceof HTMLElement) target.current.focus({ preventScroll: true });
    },
    [],
  );
  return () => (target.current = panel.current);
}

/** Cancel has the focus, so that a repeated Enter changes nothing. */
export function ConfirmDialog({ title, confirmLabel, action, onClose, children }: Props): ReactNode {
  const returnToPanel = useFocusRestore();
  const { mutate, error, isPending } = useAction({
    mutationFn: async () => action?.(),
    onSuccess: () => {
      // The action may remove the button that opened the dialog.
      returnToPanel();
      onClose();
    },
  });
  const isOutdated = hasCode(error, 'REVISION_MISMATCH');
  return (
    <Modal opened title={title} size="lg" zIndex={300} onClose={onClose}>
      <Stack>
        {children}
        {error !== null && (
          <Notice
            tone="bad"
            title={isOutdated ? 'It has changed in the meantime, so nothing was done' : 'The request failed'}
          >
            {error.message}
          </Notice>
        )}
        <Group justify="end" gap="xs">
          <Button variant="default" data-autofocus onClick={onClose}>
            Cancel
          </Button>
          <Button color="red" disabled={action === null || isOutdated} loading={isPending} onClick={() => mutate()}>
            {confirmLabel}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
