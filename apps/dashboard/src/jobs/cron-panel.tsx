import type { JobStatus } from '@latchkey/job-status';
import { Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { DataTable } from '../components/data-table.js';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { Empty, Panel } from '../components/panel.js';
import { Tag } from '../components/tones.js';
import { counted, formatDuration, formatTime } from '../format.js';
import { InstanceName } from '../instances/instance-name.js';
import { useJobs } from './job-queries.js';
import { StateTag } from './state-tag.js';

const PAGE_SIZE = 25;

const detail = (text: string): ReactNode => (
  <Text size="xs" c="dimmed" className="wrap">
    {text}
  </Text>
);

const COLUMNS: Readonly<Record<string, (job: JobStatus) => ReactNode>> = {
  Job: ({ name, schedules }) => (
    <div>
      <span className="mono wrap">{name}</span>
      {detail(schedules.map(({ expression, timeZone }) => `${expression} ${timeZone}`).join('; '))}
    </div>
  ),
  State: ({ state, stalledSinceMs, overdueSinceMs, missedSinceMs }) => {
    const sinceMs = stalledSinceMs ?? overdueSinceMs ?? missedSinceMs;
    return (
      <div>
        <StateTag state={state} />
        {sinceMs !== null && detail(`since ${formatTime(sinceMs)}`)}
      </div>
    );
  },
  'Last run': ({ lastRun }) => (lastRun === null ? 'Never' : formatTime(lastRun.fireTimeMs)),
  Outcome: ({ lastRun: run }) =>
    run && (
      <div>
        <StateTag state={run.outcome} />
        {run.outcome === 'unrecorded' && detail('an SDK before 0.5, or a role without the grant')}
        {run.endedAtMs && detail(run.error ?? `after ${formatDuration(run.endedAtMs - Number(run.startedAtMs))}`)}
      </div>
    ),
  Instance: ({ lastRun }) => lastRun?.instance && <InstanceName {...lastRun.instance} lease="" />,
  'Next run': ({ nextFireTimeMs, replicaCount, lastRun }) =>
    replicaCount === 0 ? (
      lastRun?.outcome !== 'unrecorded' && <Tag tone="warn">no replica</Tag>
    ) : (
      <div>
        {nextFireTimeMs !== null && formatTime(nextFireTimeMs)}
        {detail(counted(replicaCount, 'replica'))}
      </div>
    ),
};

export function CronPanel(): ReactNode {
  return (
    <Panel title="Cron jobs">
      <Loaded query={useJobs()}>
        {(jobs) =>
          jobs.length === 0 ? (
            <Empty title="No cron jobs">Schedule one with latchkey.cron or @CronOnce.</Empty>
          ) : (
            <Paged items={jobs} size={PAGE_SIZE}>
              {(page) => <DataTable label="Cron jobs" rows={page} keyOf={({ name }) => name} columns={COLUMNS} />}
            </Paged>
          )
        }
      </Loaded>
    </Panel>
  );
}
