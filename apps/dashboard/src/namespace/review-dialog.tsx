import type { RolloutPlan } from '@latchkey/contracts';
import { Modal, Stack, Text, TextInput } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import { hasCode } from '../api/request.js';
import { useFocusRestore } from '../components/confirm-dialog.js';
import { Notice } from '../components/tones.js';
import { useShowSaved } from '../config/saved.js';
import { useNote } from '../config/settings-api.js';
import { inFormTerms } from '../rollouts/plan-text.js';
import { ChangeList, summaryOf, TypeConsent } from './change-list.js';
import { Conflict } from './conflict.js';
import { updateDraft } from './drafts.js';
import { editProblem } from './edit.js';
import { SendButtons } from './send-buttons.js';
import { sendDraft } from './send-draft.js';
import { useReview } from './use-review.js';
import type { Workspace } from './workspace.js';

type Props = {
  readonly workspace: Workspace;
  readonly onRefusals: (refusals: Workspace['refusals']) => void;
  readonly onClose: () => void;
};

export function ReviewDialog({ workspace, onRefusals, onClose }: Props): ReactNode {
  const { namespace, draft, refusals } = workspace;
  const review = useReview(workspace, onRefusals);
  const note = useNote(draft.comment);
  const [consentedCount, setConsentedCount] = useState(0);
  const returnToPanel = useFocusRestore();
  const showSaved = useShowSaved();
  const save = useMutation({
    mutationFn: (plan: RolloutPlan | undefined) => review.send((edits) => sendDraft(workspace, edits, note, plan)),
    onSuccess: (saved) => {
      returnToPanel();
      showSaved(saved);
      onClose();
    },
  });
  const hasConsent = consentedCount >= review.retypedCount;
  return (
    <Modal opened title={`Review the draft of ${namespace}`} size="xl" onClose={() => save.isPending || onClose()}>
      <Stack>
        <Text c="dimmed">
          {review.edits.length === 0
            ? 'The draft changes nothing.'
            : `${summaryOf(review.edits)}. All are written in one revision, or none.`}
        </Text>
        <ChangeList key={`${refusals.size} ${review.conflicts.size}`} edits={review.edits}>
          {(edit) => {
            const problem = editProblem(edit) ?? refusals.get(edit);
            const current = save.isPending ? undefined : review.conflicts.get(edit);
            return (
              <>
                {problem !== undefined && <Text className="wrap problem">{problem}</Text>}
                {current && <Conflict namespace={namespace} edit={edit} current={current} />}
              </>
            );
          }}
        </ChangeList>
        <Stack gap="sm" className="dialog-footer">
          <Failure error={save.error} hasConflicts={review.conflicts.size > 0 && !save.isPending} />
          <TypeConsent
            count={review.retypedCount}
            checked={hasConsent}
            onChange={(checked) => setConsentedCount(checked ? review.retypedCount : 0)}
          />
          <TextInput
            aria-label="Comment"
            placeholder="Comment (optional)"
            value={draft.comment}
            onChange={({ target }) => updateDraft(namespace, () => ({ comment: target.value }))}
          />
          <SendButtons
            workspace={workspace}
            edits={review.edits}
            isBlocked={review.isBlocked || !hasConsent}
            isPending={save.isPending}
            onSend={save.mutate}
            onPlanChange={save.reset}
          />
        </Stack>
      </Stack>
    </Modal>
  );
}

function Failure({ error, hasConflicts }: { readonly error: Error | null; readonly hasConflicts: boolean }): ReactNode {
  if (hasConflicts)
    return <Text className="problem">Choose what to keep of each setting that another client changed.</Text>;
  if (error === null || hasCode(error, 'REVISION_MISMATCH')) return null;
  return (
    <Notice tone="bad" title="The request failed, and the draft is kept">
      <Text lineClamp={3}>{inFormTerms(error.message)}</Text>
    </Notice>
  );
}
