import { Button, Group, Paper, Text } from '@mantine/core';
import { useEffect, useState, type ReactNode } from 'react';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { Notice } from '../components/tones.js';
import { SavedNotice, useShowSaved } from '../config/saved.js';
import { nameOf } from '../rollouts/rollouts-api.js';
import { summaryOf } from './change-list.js';
import { changesOf, discardDraft, updateDraft, useDrafts } from './drafts.js';
import { ReviewDialog } from './review-dialog.js';
import type { Workspace } from './workspace.js';

type Props = { readonly workspace: Workspace; readonly onRefusals: (refusals: Workspace['refusals']) => void };

/** Stays in view on every tab while there is a draft. */
export function DraftBar({ workspace, onRefusals }: Props): ReactNode {
  const { namespace, draft } = workspace;
  const { areKept } = useDrafts();
  const [dialog, setDialog] = useState<'review' | 'discard' | null>(null);
  const showSaved = useShowSaved();
  const changes = changesOf(draft);
  const close = (): void => setDialog(null);
  // Beside a new edit, the result of an earlier write would pass for the result of that edit.
  useEffect(() => {
    if (draft.edits.size > 0) showSaved(null);
  }, [draft.edits, showSaved]);
  return (
    <section aria-label="Draft" tabIndex={-1} className="draft-bar">
      <SavedNotice />
      <AbortedEdits workspace={workspace} />
      {changes.length > 0 && (
        <Paper withBorder shadow="md" px="md" py="xs">
          <Group gap="xs">
            <Text mr="auto">
              <b>Draft:</b> {summaryOf(changes)}. Nothing is saved yet.
              {!areKept && <span className="problem"> It is too large to survive a reload.</span>}
            </Text>
            <Button variant="default" onClick={() => setDialog('discard')}>
              Discard
            </Button>
            <Button onClick={() => setDialog('review')}>Review</Button>
          </Group>
        </Paper>
      )}
      {dialog === 'review' && <ReviewDialog workspace={workspace} onRefusals={onRefusals} onClose={close} />}
      {dialog === 'discard' && (
        <ConfirmDialog
          title={`Discard the draft of ${namespace}?`}
          confirmLabel="Discard"
          action={async () => discardDraft(namespace)}
          onClose={close}
        >
          <Text>You lose these changes: {summaryOf(changes)}.</Text>
        </ConfirmDialog>
      )}
    </section>
  );
}

function AbortedEdits({ workspace: { namespace, draft, rollouts } }: Pick<Props, 'workspace'>): ReactNode {
  const { sent = [], rolloutId } = draft;
  const own = rollouts.data?.rollouts.find(({ id }) => id === rolloutId);
  if (own?.phase !== 'aborted' || sent.length === 0) return null;
  const restore = (): void =>
    updateDraft(namespace, ({ edits, comment }) => ({
      edits: new Map([...sent.map((edit) => [edit.key, edit] as const), ...edits]),
      comment: comment || (own.comment ?? ''),
      sent: [],
    }));
  return (
    <Paper shadow="md">
      <Notice
        tone="warn"
        title={`${nameOf(own)} was aborted`}
        onClose={() => updateDraft(namespace, () => ({ sent: [] }))}
      >
        <Group gap="xs">
          <Text mr="auto">Its edits are not in the draft: {summaryOf(sent)}.</Text>
          <Button size="xs" variant="default" onClick={restore}>
            Edit them again
          </Button>
        </Group>
      </Notice>
    </Paper>
  );
}
