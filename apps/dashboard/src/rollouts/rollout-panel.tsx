import type { RolloutSummary } from '@latchkey/contracts';
import { Button, Text, TextInput } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { request } from '../api/request.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { Panel } from '../components/panel.js';
import { Notice } from '../components/tones.js';
import { formatCount, formatDuration, formatTime } from '../format.js';
import { labelTexts } from '../instances/instance-name.js';
import { RolloutProgress } from './rollout-progress.js';
import { PhaseTag, RolloutSteps } from './rollout-steps.js';
import { isRunning, nameOf, rolloutRoute } from './rollouts-api.js';

export const keysOf = ({ keys, keyCount }: RolloutSummary): string =>
  keys.join(', ') + (keyCount > keys.length ? ` and ${formatCount(keyCount - keys.length)} more` : '');

type Props = { readonly rollout: RolloutSummary; readonly canWrite: boolean };
/** Holds its roll-out, so that a confirmation never applies to the next one. */
type Decision = { readonly action: 'promote' | 'abort'; readonly rollout: RolloutSummary };

export function RolloutPanel({ rollout, canWrite }: Props): ReactNode {
  const { phase, stages, abort } = rollout;
  const [decision, setDecision] = useState<Decision | null>(null);
  const canDecide = canWrite && isRunning(rollout);
  const actions = (
    <>
      <PhaseTag phase={phase} />
      {canDecide && stages.length > 0 && (
        <Button
          size="xs"
          variant="default"
          disabled={phase === 'check'}
          onClick={() => setDecision({ action: 'promote', rollout })}
        >
          Promote
        </Button>
      )}
      {canDecide && (
        <Button size="xs" color="red" onClick={() => setDecision({ action: 'abort', rollout })}>
          Abort
        </Button>
      )}
    </>
  );
  const labels = labelTexts(rollout.labels).join(', ');
  const facts = [
    `Started at ${formatTime(rollout.startedAtMs)}${rollout.author && ` by ${rollout.author}`}`,
    rollout.comment,
    stages.length > 0 && `each stage bakes for ${formatDuration(rollout.bakeMs)}`,
    labels && `first on ${labels}`,
  ];
  return (
    <Panel title={nameOf(rollout)} actions={actions}>
      <div>
        <Text className="mono wrap">{keysOf(rollout)}</Text>
        <Text c="dimmed" className="wrap">
          {facts.filter(Boolean).join(' · ')}
        </Text>
      </div>
      <RolloutSteps rollout={rollout} />
      {isRunning(rollout) && <RolloutProgress key={rollout.id} rollout={rollout} />}
      {phase === 'promoted' && <Notice tone="good" title={`Saved as revision ${rollout.revision}`} />}
      {abort !== null && (
        <Notice tone="bad" title="Aborted, so the change was not saved">
          {abort.message}
        </Notice>
      )}
      {decision !== null && <DecisionDialog {...decision} onClose={() => setDecision(null)} />}
    </Panel>
  );
}

function DecisionDialog({ action, rollout, onClose }: Decision & { readonly onClose: () => void }): ReactNode {
  const [comment, setComment] = useState('');
  const verb = action === 'promote' ? 'Promote' : 'Abort';
  const body = JSON.stringify(comment === '' ? {} : { comment });
  return (
    <ConfirmDialog
      title={`${verb} ${nameOf(rollout).toLowerCase()}?`}
      confirmLabel={verb}
      action={() => request(`${rolloutRoute(rollout)}/${action}`, { method: 'POST', body })}
      onClose={onClose}
    >
      {action === 'promote' ? (
        <Text>This skips the remaining stages and saves the change, so every instance uses it at once.</Text>
      ) : (
        <>
          <Text>The canaries return to the stored settings, and nothing is saved.</Text>
          <TextInput
            aria-label="Reason"
            placeholder="Reason (optional)"
            onChange={({ target }) => setComment(target.value)}
          />
        </>
      )}
    </ConfirmDialog>
  );
}
