import type { RolloutPlan } from '@latchkey/contracts';
import { Button, Group, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { PlanForm } from '../rollouts/plan-form.js';
import { DEFAULT_PLAN, planOf, planProblems, type PlanText } from '../rollouts/plan-text.js';
import { isRunning, nameOf } from '../rollouts/rollouts-api.js';
import { updateDraft } from './drafts.js';
import type { Workspace } from './workspace.js';

type Props = {
  readonly workspace: Workspace;
  readonly isBlocked: boolean;
  /** An instance has rejected the plan, or has not answered. */
  readonly isRejected: boolean;
  readonly isPending: boolean;
  /** Without a plan, the change is saved at once. */
  readonly onSend: (plan: RolloutPlan | undefined) => void;
  /** The last failure may no longer apply. */
  readonly onPlanChange: () => void;
};

/** Why no check or roll-out can start; null if one can. */
function useObstacle({ readers, rollouts }: Workspace): string | null {
  const running = rollouts.data?.rollouts.find(isRunning);
  if (running !== undefined) return `${nameOf(running)} is running. Saving one of its keys aborts it.`;
  return readers.data?.instances.length === 0 ? 'Checks and roll-outs need a running instance.' : null;
}

export function SendButtons({ workspace, isBlocked, isRejected, isPending, onSend, onPlanChange }: Props): ReactNode {
  const obstacle = useObstacle(workspace);
  const canAsk = obstacle === null;
  const { plan = DEFAULT_PLAN } = workspace.draft;
  const setPlan = (next: PlanText): void => {
    updateDraft(workspace.namespace, () => ({ plan: next }));
    if (!isPending) onPlanChange();
  };
  const [isPlanning, setPlanning] = useState(false);
  const [pressed, setPressed] = useState('');
  const send = (label: string, isPossible: boolean, planToSend: () => RolloutPlan | undefined): ReactNode => (
    <Button
      variant={label.startsWith('Save') && canAsk ? 'default' : 'filled'}
      disabled={isBlocked || !isPossible || (isPending && pressed !== label)}
      loading={isPending && pressed === label}
      onClick={() => {
        setPressed(label);
        onSend(planToSend());
      }}
    >
      {label}
    </Button>
  );
  if (!workspace.canWrite) return <Text c="dimmed">Your roles allow a plan. Saving needs the permission write.</Text>;
  return (
    <>
      {isPlanning && <PlanForm plan={plan} onChange={setPlan} />}
      <Group gap="xs" justify="end">
        <Text c="dimmed" size="xs" flex="1 1 12rem">
          {obstacle}
        </Text>
        {!isPlanning && send(isRejected ? 'Save anyway' : 'Save', true, () => undefined)}
        <Button
          variant="default"
          disabled={!isPlanning && (isBlocked || !canAsk || isPending)}
          onClick={() => setPlanning(!isPlanning)}
        >
          {isPlanning ? 'Back' : 'Roll out…'}
        </Button>
        {isPlanning
          ? send('Start the roll-out', canAsk && Object.keys(planProblems(plan)).length === 0, () => planOf(plan))
          : send('Check and save', canAsk, () => ({ stages: [] }))}
      </Group>
    </>
  );
}
