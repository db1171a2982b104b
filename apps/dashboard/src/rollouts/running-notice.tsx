import type { RolloutSummary } from '@latchkey/contracts';
import { Anchor } from '@mantine/core';
import type { ReactNode } from 'react';
import { Notice } from '../components/tones.js';
import { nameOf, rolloutHref, useRunning } from './rollouts-api.js';

type Props = { readonly rollout: RolloutSummary; readonly children: ReactNode };

export function RunningNotice({ rollout, children }: Props): ReactNode {
  return (
    <Notice tone="warn" title={`${nameOf(rollout)} is running`}>
      {children}{' '}
      <Anchor href={rolloutHref(rollout)} inherit underline="always">
        Open {nameOf(rollout).toLowerCase()}
      </Anchor>
    </Notice>
  );
}

/** Appears if a write of these keys would abort a roll-out. */
export function AbortWarning({
  namespace,
  keys,
}: {
  readonly namespace: string;
  readonly keys: readonly string[];
}): ReactNode {
  const running = useRunning(namespace);
  const key = keys.find((each) => running?.keys.has(each));
  if (running === null || key === undefined) return null;
  return <RunningNotice rollout={running.rollout}>Changing {key} aborts it.</RunningNotice>;
}
