import type { RolloutSummary } from '@latchkey/contracts';
import { Button, Group, Paper, Text } from '@mantine/core';
import { useEffect, useState, type ReactNode } from 'react';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { SavedNotice, useShowSaved } from '../config/saved.js';
import { isRunning, nameOf } from '../rollouts/rollouts-api.js';
import { summaryOf } from './change-list.js';
import { changesOf, discardDraft, useDrafts } from './drafts.js';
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
  const sent = workspace.rollouts.data?.rollouts.find(({ id }) => changes.some(({ rolloutId }) => rolloutId === id));
  const close = (): void => setDialog(null);
  // Beside a new edit, the result of an earlier write would pass for the result of that edit.
  useEffect(() => {
    if (draft.edits.size > 0) showSaved(null);
  }, [draft.edits, showSaved]);
  return (
    <section aria-label="Draft" tabIndex={-1} className="draft-bar">
      <SavedNotice />
      {changes.length > 0 && (
        <Paper withBorder shadow="md" px="md" py="xs">
          <Group gap="xs">
            <Text mr="auto">
              <b>Draft:</b> {summaryOf(changes)}. {stateOf(sent)}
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
          {sent && isRunning(sent) && <Text>{nameOf(sent)} continues. To stop it, abort it.</Text>}
        </ConfirmDialog>
      )}
    </section>
  );
}

function stateOf(sent: RolloutSummary | undefined): string {
  if (sent === undefined) return 'Nothing is saved yet.';
  return sent.phase === 'aborted'
    ? `${nameOf(sent)} was aborted, so the draft is kept.`
    : `It is kept until ${nameOf(sent).toLowerCase()} has saved it.`;
}
