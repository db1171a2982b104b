import type { RolloutPlan } from '@latchkey/contracts';
import { Button, Group, Text } from '@mantine/core';
import { useMemo, useState, type ReactNode } from 'react';
import { counted } from '../format.js';
import { FLEET_VERSION, useHasFleet } from '../instances/fleet-gate.js';
import { PlanForm } from '../rollouts/plan-form.js';
import { DEFAULT_PLAN, planOf, planProblems, type PlanText } from '../rollouts/plan-text.js';
import { instanceCountOf, isRunning, nameOf, readersOfKeys } from '../rollouts/rollouts-api.js';
import { updateDraft } from './drafts.js';
import type { Edit } from './edit.js';
import type { Workspace } from './workspace.js';

type Props = {
  readonly workspace: Workspace;
  readonly edits: readonly Edit[];
  readonly isBlocked: boolean;
  readonly isPending: boolean;
  /** Without a plan, the change is saved at once. */
  readonly onSend: (plan: RolloutPlan | undefined) => void;
  /** The last failure may no longer apply. */
  readonly onPlanChange: () => void;
};

/** Whether instances can be asked about the edits, and a sentence that says so. */
function useAudience(
  { readers, rollouts }: Workspace,
  edits: readonly Edit[],
): readonly [canAsk: boolean, text: string] {
  const all = readers.data?.instances;
  const count = useMemo(
    () =>
      instanceCountOf(
        readersOfKeys(
          all ?? [],
          edits.map(({ key }) => key),
        ),
      ),
    [all, edits],
  );
  const running = rollouts.data?.rollouts.find(isRunning);
  if (!useHasFleet()) return [false, `Checks and roll-outs need cluster version ${FLEET_VERSION}.`];
  if (running !== undefined) return [false, `${nameOf(running)} is running. Saving one of its keys aborts it.`];
  if (all?.length === 0) return [false, 'No instance reports on this namespace, so none can check the change.'];
  // The node knows exactly who takes part, and says so if nobody does.
  return [true, count === 0 ? '' : `${counted(count, 'instance')} can check the change first.`];
}

export function SendButtons({ workspace, edits, isBlocked, isPending, onSend, onPlanChange }: Props): ReactNode {
  const [canAsk, audience] = useAudience(workspace, edits);
  const { plan = DEFAULT_PLAN } = workspace.draft;
  const setPlan = (next: PlanText): void => {
    updateDraft(workspace.namespace, () => ({ plan: next }));
    if (!isPending) onPlanChange();
  };
  const [isPlanning, setPlanning] = useState(false);
  const [pressed, setPressed] = useState('');
  const send = (label: string, isPossible: boolean, planToSend: () => RolloutPlan | undefined): ReactNode => (
    <Button
      variant={label === 'Save' && canAsk ? 'default' : 'filled'}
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
  return (
    <>
      {isPlanning && <PlanForm plan={plan} onChange={setPlan} />}
      <Group gap="xs" justify="end">
        <Text c="dimmed" size="xs" flex="1 1 12rem">
          {audience}
        </Text>
        {!isPlanning && send('Save', true, () => undefined)}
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
