import { CronKeys, controlNotesOf, dismissJob, pauseJob, removeJob, resumeJob, warningsOf } from '@latchkey/job-status';
import type { ControlOptions, ControlStore, JobStatus } from '@latchkey/job-status';
import { Button, Drawer, Group, Stack, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { useFocusRestore } from '../components/confirm-dialog.js';
import { DataTable } from '../components/data-table.js';
import { Loaded } from '../components/loaded.js';
import { Panel } from '../components/panel.js';
import { Notice } from '../components/tones.js';
import { FreshnessNotice } from '../shell/freshness.js';
import { navigate } from '../shell/route.js';
import { ControlDialog } from './control-dialog.js';
import { JOB_COLUMNS, schedulesOf } from './cron-panel.js';
import { JobHistory } from './job-history.js';
import { useControl, useJob, useMayWrite } from './job-queries.js';
import { Lines } from './lines.js';
import { QuotaNotice } from './quota-notice.js';
import { RunDialog } from './run-dialog.js';
import { useRun, type Report } from './use-run.js';

const EFFECTS = {
  Pause: 'Its fire times are skipped until you resume it, also after deploys. A run that has started goes on.',
  Resume:
    "It follows its schedule again. With catchUp, the latest skipped fire time runs at once, and with 'all' each of them.",
  Dismiss: 'All of its failed and missed fire times stop being problems. They are not run.',
  Remove: 'This deletes its history and checkpoints, and cannot be undone. Take the job out of the service first.',
};
type Verb = keyof typeof EFFECTS;
type Dialog = { readonly verb: Verb } | { readonly verb: 'Run'; readonly fireTimeMs: number };

export function JobDrawer({ name }: { readonly name: string }): ReactNode {
  const [dialog, setDialog] = useState<Dialog | null>(null);
  const [report, setReport] = useState<Report | null>(null);
  const run = useRun(name, setReport);
  const control = useControl();
  const mayWrite = useMayWrite(new CronKeys(name).records);
  const close = (): void => setDialog(null);
  const askToRun = mayWrite && !run.isPending ? (fireTimeMs: number) => setDialog({ verb: 'Run', fireTimeMs }) : null;
  useFocusRestore();
  const buttons = ({ paused, unresolved }: JobStatus, fireTimeMs: number): ReactNode => (
    <Group gap="xs">
      <Button size="xs" disabled={askToRun === null} onClick={() => askToRun?.(fireTimeMs)}>
        Run…
      </Button>
      {(
        [paused === null ? 'Pause' : 'Resume', ...(unresolved?.length ? (['Dismiss'] as const) : []), 'Remove'] as const
      ).map((verb) => (
        <Button key={verb} size="xs" variant="default" onClick={() => setDialog({ verb })}>
          {verb}…
        </Button>
      ))}
    </Group>
  );
  return (
    <Drawer
      opened
      position="right"
      size={960}
      title={name}
      closeOnEscape={dialog === null}
      onClose={() => navigate('jobs')}
    >
      <Stack>
        <FreshnessNotice />
        <QuotaNotice />
        {report && <ReportNotice key={report.title} {...report} />}
        <Loaded query={useJob(name)}>
          {({ job, fireTimeMs, history }) => (
            <>
              {job && <Status job={job} actions={mayWrite && buttons(job, fireTimeMs)} />}
              <JobHistory history={history} onRun={askToRun} />
            </>
          )}
        </Loaded>
      </Stack>
      {dialog?.verb === 'Run' && (
        <RunDialog name={name} fireTimeMs={dialog.fireTimeMs} onRun={run.start} onClose={close} />
      )}
      {dialog !== null && dialog.verb !== 'Run' && (
        <ControlDialog
          verb={dialog.verb}
          name={name}
          onClose={close}
          action={(options) => control((store) => change(store, name, dialog.verb, options)).then(setReport)}
        >
          <Text c="dimmed">{EFFECTS[dialog.verb]}</Text>
        </ControlDialog>
      )}
    </Drawer>
  );
}

/** A run can be started from the end of a long history, where the notice would be out of sight. */
const reveal = (element: HTMLElement | null): void => {
  element?.scrollIntoView({ block: 'center' });
};

function ReportNotice({ tone, title, text }: Report): ReactNode {
  return (
    <div ref={reveal}>
      <Notice tone={tone} title={title}>
        {text}
      </Notice>
    </div>
  );
}

function Status({ job, actions }: { readonly job: JobStatus; readonly actions: ReactNode }): ReactNode {
  return (
    <Panel title="Status" actions={actions}>
      <Lines size="sm" color="var(--bad)" texts={warningsOf(job)} />
      <Lines size="sm" texts={[...controlNotesOf(job), ...schedulesOf(job).map((each) => `Schedule: ${each}`)]} />
      <DataTable label="Status" rows={[job]} keyOf={({ name }) => name} columns={JOB_COLUMNS} />
    </Panel>
  );
}

async function change(store: ControlStore, name: string, verb: Verb, options: ControlOptions): Promise<Report> {
  if (verb === 'Dismiss') {
    await dismissJob(store, name, options);
    return { tone: 'good', title: 'Dismissed', text: '' };
  }
  if (verb === 'Remove') {
    await removeJob(store, name, options);
    return { tone: 'good', title: 'Removed', text: '' };
  }
  const { isObeyed, warnings } = await (verb === 'Pause' ? pauseJob : resumeJob)(store, name, options);
  const text = warnings.join('; ');
  if (!isObeyed) return { tone: 'bad', title: 'The pause is stored, but not obeyed', text };
  return { tone: text === '' ? 'good' : 'warn', title: `${verb}d`, text };
}
