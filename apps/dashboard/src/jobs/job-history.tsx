import { detailsOf, eventText, timeText, type JobEvent } from '@latchkey/job-status';
import { Button, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { DataTable } from '../components/data-table.js';
import { Panel } from '../components/panel.js';
import { formatTime } from '../format.js';
import { InstanceName } from '../instances/instance-name.js';
import { Lines } from './lines.js';
import { StateTag } from './state-tag.js';

const COLUMNS: Readonly<Record<string, (event: JobEvent) => ReactNode>> = {
  Event: (event) => <StateTag state={eventText(event)} />,
  'Fire time': (event) =>
    'fireTimeMs' in event && <span title={timeText(event.fireTimeMs)}>{formatTime(event.fireTimeMs)}</span>,
  At: (event) =>
    event.kind === 'run' ? (
      <div>
        {formatTime(event.startedAtMs)}
        {event.endedAtMs !== null && <Lines texts={[`for ${formatDuration(event.endedAtMs - event.startedAtMs)}`]} />}
      </div>
    ) : 'atMs' in event ? (
      formatTime(event.atMs)
    ) : (
      event.dismissed && formatTime(event.dismissed.atMs)
    ),
  Instance: (event) => event.kind === 'run' && event.instance && <InstanceName {...event.instance} lease="" />,
  Details: (event) => <Lines texts={detailsOf(event)} />,
};

type Props = { readonly history: readonly JobEvent[]; readonly onRun: ((fireTimeMs: number) => void) | null };

export function JobHistory({ history, onRun }: Props): ReactNode {
  const rerun = (event: JobEvent): ReactNode =>
    'fireTimeMs' in event && (
      <Button
        size="compact-xs"
        variant="default"
        miw="max-content"
        aria-label={`Run for ${timeText(event.fireTimeMs)}`}
        onClick={() => onRun?.(event.fireTimeMs)}
      >
        Run…
      </Button>
    );
  return (
    <Panel title="History">
      {history.length === 0 ? (
        <Text c="dimmed">No runs yet.</Text>
      ) : (
        <DataTable
          label="History"
          rows={history}
          keyOf={(event) => JSON.stringify(event)}
          columns={{ ...COLUMNS, ...(onRun && { Action: rerun }) }}
        />
      )}
    </Panel>
  );
}
