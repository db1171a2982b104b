import { controlNotesOf, nextRunMs, stateText, warningsOf, type JobStatus } from '@latchkey/job-status';
import { useState, type ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { DataTable } from '../components/data-table.js';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { NameLink } from '../components/name-link.js';
import { Empty, Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { Tag } from '../components/tones.js';
import { counted, formatTime } from '../format.js';
import { InstanceName } from '../instances/instance-name.js';
import { useJobs } from './job-queries.js';
import { Lines } from './lines.js';
import { StateTag } from './state-tag.js';

const PAGE_SIZE = 25;

const detail = (text: string): ReactNode => <Lines texts={[text]} />;

export const schedulesOf = ({ schedules }: JobStatus): readonly string[] =>
  schedules.map(({ expression, timeZone }) => `${expression} ${timeZone}`);

export const JOB_COLUMNS: Readonly<Record<string, (job: JobStatus) => ReactNode>> = {
  State: (job) => <StateTag state={stateText(job)} needsAttention={job.needsAttention} />,
  'Last run': ({ lastRun }) => (lastRun === null ? 'Never' : formatTime(lastRun.fireTimeMs)),
  Outcome: ({ lastRun: run }) =>
    run && (
      <div>
        <StateTag state={run.outcome} />
        {run.endedAtMs && detail(`after ${formatDuration(run.endedAtMs - Number(run.startedAtMs))}`)}
      </div>
    ),
  Instance: ({ lastRun }) => lastRun?.instance && <InstanceName {...lastRun.instance} lease="" />,
  'Last success': ({ lastSuccessAtMs, failureCount }) => (
    <div>
      {lastSuccessAtMs === null ? '–' : formatTime(lastSuccessAtMs)}
      {failureCount > 0 && detail(counted(failureCount, 'failure') + (lastSuccessAtMs === null ? '' : ' since'))}
    </div>
  ),
  'Next run': (job) => {
    const [{ replicaCount, lastRun }, nextMs] = [job, nextRunMs(job)];
    return replicaCount === 0 ? (
      lastRun?.outcome !== 'unrecorded' && <Tag tone="warn">no replica</Tag>
    ) : (
      <div>
        {nextMs === null ? 'None' : formatTime(nextMs)}
        {detail(counted(replicaCount, 'replica'))}
      </div>
    );
  },
};

const COLUMNS: typeof JOB_COLUMNS = {
  Job: (job) => (
    <div className="job">
      <NameLink page="jobs" name={job.name} options={{ kind: 'cron' }} />
      <Lines texts={schedulesOf(job)} />
    </div>
  ),
  ...JOB_COLUMNS,
};

function messagesOf(job: JobStatus): ReactNode {
  const [warnings, notes] = [warningsOf(job), controlNotesOf(job)];
  return (
    warnings.length + notes.length > 0 && (
      <>
        <Lines texts={warnings} color={job.needsAttention ? 'var(--bad)' : 'dimmed'} />
        <Lines texts={notes} />
      </>
    )
  );
}

/** Jobs that need attention come first, so that none hides on a later page. */
export function CronPanel(): ReactNode {
  const [search, setSearch] = useState('');
  return (
    <Panel title="Cron jobs" actions={<SearchBox label="Search jobs" onSearch={setSearch} />}>
      <Loaded query={useJobs()}>
        {(jobs) => {
          if (jobs.length === 0)
            return <Empty title="No cron jobs">Schedule one with latchkey.cron or @CronOnce.</Empty>;
          const found = jobs
            .filter((job) => job.name.toLowerCase().includes(search.toLowerCase()) || stateText(job) === search)
            .sort((one, other) => Number(other.needsAttention) - Number(one.needsAttention));
          if (found.length === 0) return <Empty title="No matches" />;
          return (
            <Paged key={search} items={found} size={PAGE_SIZE}>
              {(page) => (
                <DataTable
                  label="Cron jobs"
                  rows={page}
                  keyOf={({ name }) => name}
                  columns={COLUMNS}
                  below={messagesOf}
                />
              )}
            </Paged>
          );
        }}
      </Loaded>
    </Panel>
  );
}
