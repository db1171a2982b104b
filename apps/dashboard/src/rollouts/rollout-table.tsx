import type { RolloutSummary } from '@latchkey/contracts';
import { Anchor, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { DataTable } from '../components/data-table.js';
import { Paged } from '../components/listing.js';
import { formatTime } from '../format.js';
import { hrefOf } from '../shell/route.js';
import { keysOf } from './rollout-panel.js';
import { PhaseTag } from './rollout-steps.js';
import { isRunning, nameOf, rolloutHref } from './rollouts-api.js';

const PAGE_SIZE = 10;

type Props = { readonly rollouts: readonly RolloutSummary[]; readonly showsNamespace: boolean };

const namespaceLink = ({ namespace }: RolloutSummary): ReactNode => (
  <Anchor href={hrefOf('config', namespace, { tab: 'rollouts' })} className="name mono wrap">
    {namespace}
  </Anchor>
);

function outcomeOf({ abort, revision, stage, stages, endedBy }: RolloutSummary): string {
  if (abort !== null) return abort.message;
  if (revision !== null) return `${endedBy === null ? '' : 'promoted by hand, and '}saved as revision ${revision}`;
  return stage === 0 ? '' : `stage ${stage} of ${stages.length}`;
}

/** Running ones come first. */
export function RolloutTable({ rollouts, showsNamespace }: Props): ReactNode {
  return (
    <Paged items={rollouts.toSorted((a, b) => Number(isRunning(b)) - Number(isRunning(a)))} size={PAGE_SIZE}>
      {(page) => (
        <DataTable
          label="Roll-outs"
          rows={page}
          keyOf={({ id }) => id}
          columns={{
            ...(showsNamespace ? { Namespace: namespaceLink } : {}),
            Name: (rollout) => (
              <Anchor href={rolloutHref(rollout)} className="name">
                {nameOf(rollout)}
              </Anchor>
            ),
            Started: ({ startedAtMs }) => formatTime(startedAtMs),
            Change: (rollout) => (
              <>
                <Text className="mono wrap" miw="8rem" maw={260} lineClamp={2}>
                  {keysOf(rollout)}
                </Text>
                <Text className="wrap" size="xs" c="dimmed" maw={260} lineClamp={2}>
                  {[rollout.author, rollout.comment].filter(Boolean).join(' · ')}
                </Text>
              </>
            ),
            State: ({ phase }) => <PhaseTag phase={phase} />,
            Outcome: (rollout) => (
              <Text className="wrap" miw="10rem">
                {outcomeOf(rollout)}
              </Text>
            ),
          }}
        />
      )}
    </Paged>
  );
}
