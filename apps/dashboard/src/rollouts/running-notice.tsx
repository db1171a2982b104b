import type { RolloutSummary } from '@latchkey/contracts';
import { Anchor } from '@mantine/core';
import type { ReactNode } from 'react';
import { Notice } from '../components/tones.js';
import { keyOf, namespaceOf } from '../config/settings-api.js';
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

/** Appears if a write of this setting would abort a roll-out. A rollback of one setting has no plan that would say so. */
export function AbortWarning({ path }: { readonly path: string }): ReactNode {
  const running = useRunning(namespaceOf(path));
  if (running?.keys.has(keyOf(path)) !== true) return null;
  return <RunningNotice rollout={running.rollout}>Changing {keyOf(path)} aborts it.</RunningNotice>;
}
