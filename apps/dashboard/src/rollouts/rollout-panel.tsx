import type { RolloutStatus, RolloutSummary } from '@latchkey/contracts';
import { Button, Text, TextInput } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { POLL_MS, useLive } from '../api/queries.js';
import { request } from '../api/request.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { Loaded } from '../components/loaded.js';
import { Panel } from '../components/panel.js';
import { Notice } from '../components/tones.js';
import { Differences } from '../config/differences.js';
import { Outcome, useSaved } from '../config/saved.js';
import { Notes, Warnings } from '../config/warnings.js';
import { counted, formatCount, formatTime } from '../format.js';
import { labelTexts } from '../instances/instance-name.js';
import { RolloutProgress } from './rollout-progress.js';
import { PhaseTag, RolloutSteps } from './rollout-steps.js';
import { isRunning, nameOf, rolloutRoute, RUNNING_POLL_MS, useCandidate } from './rollouts-api.js';

export const keysOf = ({ keys, keyCount }: RolloutSummary): string =>
  keys.join(', ') + (keyCount > keys.length ? ` and ${formatCount(keyCount - keys.length)} more` : '');

type Props = { readonly rollout: RolloutSummary; readonly canWrite: boolean };
type Decision = 'promote' | 'abort';

/** Give it the roll-out's id as its key, so that a confirmation never applies to the next one. */
export function RolloutPanel({ rollout, canWrite }: Props): ReactNode {
  const { phase, stages } = rollout;
  const status = useLive<RolloutStatus>(
    rolloutRoute(rollout),
    {},
    { pollMs: (data) => (data && !isRunning(data) ? POLL_MS : RUNNING_POLL_MS) },
  );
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
      <Text c="dimmed" className="wrap">
        {facts.filter(Boolean).join(' · ')}
      </Text>
      <CandidateDiff rollout={rollout} />
      <RolloutSteps rollout={rollout} />
      <Loaded query={status}>{(data) => <State status={data} />}</Loaded>
      {decision !== null && <DecisionDialog action={decision} rollout={rollout} onClose={() => setDecision(null)} />}
    </Panel>
  );
}

/** What it tries, or has tried. */
function CandidateDiff({ rollout }: Pick<Props, 'rollout'>): ReactNode {
  const query = useCandidate(rollout);
  const { changes = [], omittedKeys = [] } = query.data ?? {};
  const restCount = rollout.keyCount - changes.length - omittedKeys.length;
  return (
    <Loaded query={query}>
      {() => (
        <>
          <Differences changes={[...changes, ...omittedKeys.map((key) => ({ key }))]} />
          {restCount > 0 && <Text c="dimmed">It names {counted(restCount, 'more key')}.</Text>}
        </>
      )}
    </Loaded>
  );
}

function State({ status }: { readonly status: RolloutStatus }): ReactNode {
  const { id, namespace, revision, abort, endedBy, stage, stages, appliedCount, instanceCount } = status;
  const start = useSaved();
  // Some warnings come only with the response to its start.
  const all = [...((start?.rolloutId === id && start.warnings) || []), ...(status.warnings ?? [])];
  const warnings = [...new Map(all.map((warning) => [warning.message, warning])).values()];
  const byHand =
    endedBy !== null &&
    `Promoted by hand${endedBy && ` (${endedBy})`} before stage ${stage} of ${stages.length} had finished. ` +
      `${formatCount(appliedCount)} of ${counted(instanceCount, 'instance')} had applied the change.`;
  const notes = (start?.rolloutId === id && start.notes) || [];
  if (revision !== null) return <Outcome saved={{ namespace, revision, warnings, notes }} caveat={byHand} />;
  return (
    <>
      <Warnings warnings={warnings} />
      <Notes notes={notes} />
      {abort === null ? (
        <RolloutProgress status={status} />
      ) : (
        <Notice tone="bad" title="Aborted, so it saved nothing">
          {abort.message}
        </Notice>
      )}
    </>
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
