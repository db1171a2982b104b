import type { RolloutSummary } from '@latchkey/contracts';
import { Button, Text, TextInput } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { request } from '../api/request.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { Panel } from '../components/panel.js';
import { Notice } from '../components/tones.js';
import { Outcome } from '../config/saved.js';
import { counted, formatCount, formatDuration, formatTime } from '../format.js';
import { labelTexts } from '../instances/instance-name.js';
import { CandidateDiff } from './candidate-diff.js';
import { RolloutProgress } from './rollout-progress.js';
import { PhaseTag, RolloutSteps } from './rollout-steps.js';
import { isRunning, nameOf, rolloutRoute } from './rollouts-api.js';

export const keysOf = ({ keys, keyCount }: RolloutSummary): string =>
  keys.join(', ') + (keyCount > keys.length ? ` and ${formatCount(keyCount - keys.length)} more` : '');

type Props = { readonly rollout: RolloutSummary; readonly canWrite: boolean };
type Decision = 'promote' | 'abort';

/** Give it the roll-out's id as its key, so that a confirmation never applies to the next one. */
export function RolloutPanel({ rollout, canWrite }: Props): ReactNode {
  const { namespace, phase, stages, abort, endedBy, revision } = rollout;
  const [decision, setDecision] = useState<Decision | null>(null);
  const canDecide = canWrite && isRunning(rollout);
  const actions = (
    <>
      <PhaseTag phase={phase} />
      {canDecide && stages.length > 0 && (
        <Button size="xs" variant="default" disabled={phase === 'check'} onClick={() => setDecision('promote')}>
          Promote
        </Button>
      )}
      {canDecide && (
        <Button size="xs" color="red" onClick={() => setDecision('abort')}>
          Abort
        </Button>
      )}
    </>
  );
  const labels = labelTexts(rollout.labels).join(' and ');
  const facts = [
    `Started at ${formatTime(rollout.startedAtMs)}${rollout.author && ` by ${rollout.author}`}`,
    rollout.comment,
    stages.length > 0 && `each stage bakes for ${formatDuration(rollout.bakeMs)}`,
    labels && `first on ${labels}`,
  ];
  return (
    <Panel title={nameOf(rollout)} actions={actions}>
      <div>
        {!isRunning(rollout) && <Text className="mono wrap">{keysOf(rollout)}</Text>}
        <Text c="dimmed" className="wrap">
          {facts.filter(Boolean).join(' · ')}
        </Text>
      </div>
      {isRunning(rollout) && <CandidateDiff rollout={rollout} />}
      <RolloutSteps rollout={rollout} />
      {isRunning(rollout) && <RolloutProgress rollout={rollout} />}
      {revision !== null && (
        <Outcome
          saved={{ namespace, revision }}
          caveat={
            endedBy !== null &&
            `Promoted by hand${endedBy && ` (${endedBy})`} before stage ${rollout.stage} of ${stages.length} had finished. ` +
              `${formatCount(rollout.appliedCount)} of ${counted(rollout.instanceCount, 'instance')} had applied the change.`
          }
        />
      )}
      {abort !== null && (
        <Notice tone="bad" title="Aborted, so the change was not saved">
          {abort.message}
        </Notice>
      )}
      {decision !== null && <DecisionDialog action={decision} rollout={rollout} onClose={() => setDecision(null)} />}
    </Panel>
  );
}

function UnfinishedStage({ rollout }: Pick<Props, 'rollout'>): ReactNode {
  const { stage, stages, appliedCount, canaryCount } = rollout;
  const title = `Stage ${stage} of ${stages.length} is unfinished`;
  if (appliedCount === canaryCount)
    return (
      <Notice tone="warn" title={title}>
        Its canaries have applied the change, but are not yet known to be healthy. One that has just crashed still looks
        the same here.
      </Notice>
    );
  return (
    <Notice tone="bad" title={title}>
      {appliedCount === 0
        ? 'No canary has'
        : `Only ${formatCount(appliedCount)} of ${formatCount(canaryCount)} canaries have`}{' '}
      applied the change. The change may have crashed the missing ones, and could crash every instance.
    </Notice>
  );
}

type DialogProps = Pick<Props, 'rollout'> & { readonly action: Decision; readonly onClose: () => void };

function DecisionDialog({ action, rollout, onClose }: DialogProps): ReactNode {
  const [comment, setComment] = useState('');
  const verb = action === 'promote' ? 'Promote' : 'Abort';
  const body = JSON.stringify(comment === '' ? {} : { comment });
  return (
    <ConfirmDialog
      title={`${verb} ${nameOf(rollout).toLowerCase()}?`}
      confirmLabel={action === 'promote' && rollout.appliedCount < rollout.canaryCount ? 'Promote anyway' : verb}
      action={isRunning(rollout) ? () => request(`${rolloutRoute(rollout)}/${action}`, { method: 'POST', body }) : null}
      onClose={onClose}
    >
      {!isRunning(rollout) ? (
        <Text>It has been {rollout.phase} in the meantime.</Text>
      ) : action === 'promote' ? (
        <>
          <UnfinishedStage rollout={rollout} />
          <Text>This skips the rest of the roll-out and saves the change, so every instance uses it at once.</Text>
          <CandidateDiff rollout={rollout} />
        </>
      ) : (
        <>
          <Text>The canaries return to the stored settings, and nothing is saved.</Text>
          <TextInput
            label="Reason"
            placeholder="Optional; kept with the roll-out"
            onChange={({ target }) => setComment(target.value)}
          />
        </>
      )}
    </ConfirmDialog>
  );
}
