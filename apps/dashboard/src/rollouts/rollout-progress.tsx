import type { ParticipantState, RolloutStatus } from '@latchkey/contracts';
import { Progress, Stack, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { DataTable } from '../components/data-table.js';
import { Paged } from '../components/listing.js';
import { Tag, type Tone } from '../components/tones.js';
import { counted, formatCount } from '../format.js';
import { InstanceName, LabelList } from '../instances/instance-name.js';

const PAGE_SIZE = 10;
const STATES: Readonly<Record<ParticipantState, readonly [Tone, string]>> = {
  asked: ['warn', 'checking'],
  accepted: ['plain', 'accepted'],
  applying: ['warn', 'applying'],
  canary: ['accent', 'canary'],
};

/** What a running roll-out waits for, and its instances. */
export function RolloutProgress({ status }: { readonly status: RolloutStatus }): ReactNode {
  const [share, text] = progressOf(status);
  return (
    <>
      <Stack gap={6}>
        <Text>{text}</Text>
        <Progress aria-label="Progress of this step" value={Math.round(100 * share) || 0} />
      </Stack>
      <Paged items={status.instances} size={PAGE_SIZE}>
        {(page) => (
          <DataTable
            label="Participants"
            rows={page}
            keyOf={({ lease }) => lease}
            columns={{
              Instance: (instance) => <InstanceName {...instance} />,
              Labels: ({ labels }) => <LabelList labels={labels} />,
              State: ({ state }) => <Tag tone={STATES[state][0]}>{STATES[state][1]}</Tag>,
              Uses: ({ state }) => (state === 'canary' ? 'the change' : 'the stored settings'),
            }}
          />
        )}
      </Paged>
      {status.instances.length < status.instanceCount && (
        <Text size="xs" c="dimmed">
          First {status.instances.length} of {formatCount(status.instanceCount)}
        </Text>
      )}
    </>
  );
}

function progressOf(status: RolloutStatus): readonly [share: number, text: string] {
  const { phase, instanceCount, acceptedCount, canaryCount, appliedCount, bakeMs } = status;
  const outOf = (count: number, total: number): string => `${formatCount(count)} of ${counted(total, 'instance')}`;
  if (phase === 'check') return [acceptedCount / instanceCount, `Accepted by ${outOf(acceptedCount, instanceCount)}.`];
  if (phase === 'stage')
    return [appliedCount / canaryCount, `Applied by ${outOf(appliedCount, canaryCount)} of this stage.`];
  const leftMs = bakeMs - (status.nowMs - status.phaseSinceMs);
  const wait =
    leftMs > 0
      ? `The bake ends in ${formatDuration(Math.ceil(leftMs / 1_000) * 1_000)}.`
      : 'Waiting for the last health reports.';
  return [leftMs > 0 ? 1 - leftMs / bakeMs : 1, `In use on ${outOf(appliedCount, instanceCount)}. ${wait}`];
}
