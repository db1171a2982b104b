import type { RolloutPlan } from '@latchkey/contracts';
import { Modal, Stack, Text, TextInput } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { hasCode, request } from '../api/request.js';
import { useAction } from '../api/use-action.js';
import { useFocusRestore } from '../components/confirm-dialog.js';
import { Notice } from '../components/tones.js';
import { useShowSaved } from '../config/saved.js';
import { namespaceRoute, useNote } from '../config/settings-api.js';
import { inFormTerms } from '../rollouts/plan-text.js';
import { ChangeList, summaryOf, TypeConsent } from './change-list.js';
import { Conflict } from './conflict.js';
import { updateDraft } from './drafts.js';
import { changesBody, editProblem, type Edit } from './edit.js';
import { PlanView, usePlan, type ConfigPlan } from './plan-view.js';
import { ReplaceOffer } from './replace-offer.js';
import { namesOf, secretKeysOf } from './secret-copies.js';
import { SendButtons } from './send-buttons.js';
import { sendDraft } from './send-draft.js';
import { useReview, type Review } from './use-review.js';
import type { Workspace } from './workspace.js';

type Props = {
  readonly workspace: Workspace;
  readonly onRefusals: (refusals: Workspace['refusals']) => void;
  readonly onClose: () => void;
};

export function ReviewDialog({ workspace, onRefusals, onClose }: Props): ReactNode {
  const { namespace, draft } = workspace;
  const review = useReview(workspace, onRefusals);
  const note = useNote(draft.comment);
  const [consentedCount, setConsentedCount] = useState(0);
  const returnToPanel = useFocusRestore();
  const ask = (edits: readonly Edit[], timeoutMs: number): Promise<ConfigPlan> =>
    request(`${namespaceRoute(namespace)}/-/plan`, { method: 'POST', body: changesBody(edits, { timeoutMs }) });
  const plan = usePlan(review.subject, (timeoutMs) => review.send((edits) => ask(edits, timeoutMs)), !review.isBlocked);
  const showSaved = useShowSaved();
  const save = useAction({
    mutationFn: (rollout: RolloutPlan | undefined) =>
      review.send((edits) => sendDraft(workspace, edits, note, rollout)),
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
        <PlanView query={plan} />
        <Changes workspace={workspace} review={review} plan={plan.data} isSaving={save.isPending} />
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
            isRejected={plan.data?.accepted === false}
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

type ChangesProps = Pick<Props, 'workspace'> & {
  readonly review: Review;
  readonly plan: ConfigPlan | undefined;
  readonly isSaving: boolean;
};

function Changes({ workspace, review: { edits, conflicts }, plan, isSaving }: ChangesProps): ReactNode {
  const { namespace, refusals, secretKeys } = workspace;
  const secrets = namesOf(secretKeys, secretKeysOf(edits));
  return (
    <ChangeList key={`${refusals.size} ${conflicts.size}`} edits={edits} secrets={secrets}>
      {(edit) => {
        const problem = editProblem(edit) ?? refusals.get(edit);
        const current = isSaving ? undefined : conflicts.get(edit);
        return (
          <>
            {problem !== undefined && <Text className="wrap problem">{problem}</Text>}
            {current && <Conflict namespace={namespace} edit={edit} current={current} secrets={secrets} />}
            <ReplaceOffer {...{ workspace, edit, plan }} />
          </>
        );
      }}
    </ChangeList>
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
