import type { Requester } from '@latchkey/contracts';
import {
  isJob,
  Ledger,
  outcomeText,
  readJobView,
  readLiveness,
  rerunFireMs,
  runText,
  type ControlOptions,
  type JobRun,
} from '@latchkey/job-status';
import type { JobHandle, Latchkey } from '@latchkey/sdk';
import { clusterNowMs } from '@latchkey/sdk-core';
import { formatDuration } from '@latchkey/text';
import { CliError, messageOf } from '../../cli-error.js';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { readerOf } from './job-sources.js';

const QUIET_MS = 1_000;

export type JobCall = {
  readonly latchkey: Latchkey;
  readonly job: JobHandle;
  readonly by: ControlOptions;
  readonly json: boolean;
  readonly output: Output;
};

/** `jobs <name> --rerun`. A replica may resume a fire time at any moment, so each request checks again that it is needed. */
export async function rerun(call: JobCall): Promise<void> {
  const { latchkey, job, json, output } = call;
  const done = new Set<number>();
  for (;;) {
    const view = await readJobView(readerOf(latchkey), job.name);
    if (!isJob(view)) throw new CliError(EXIT_CODE.notFoundOrHeld, `there is no job ${job.name}`, 'NOT_FOUND');
    const ledger = new Ledger(view, await readLiveness(readerOf(latchkey), view));
    const fireMs = rerunFireMs(ledger, await clusterNowMs(latchkey));
    if (fireMs === null || done.has(fireMs)) break;
    done.add(fireMs);
    if (!(await runAndWait(call, new Date(fireMs), true))) return;
  }
  if (done.size > 0) return;
  if (json) output.json({ name: job.name, run: null });
  else output.line(printable(`${job.name} has no fire time that needs another run`));
}

/** `jobs <name> --run`. False if the wait was interrupted. */
export async function runAndWait(call: JobCall, fireTime: Date | undefined, ifNeeded = false): Promise<boolean> {
  const { job, by, json, output } = call;
  const note = (text: string): void => {
    if (!json) output.note(printable(`latchkey: ${text}`));
  };
  const askedAtMs = await clusterNowMs(call.latchkey);
  const interrupt = listenForInterrupt();
  const quiet = setTimeout(() => note(`waiting for a replica to start ${job.name}`), QUIET_MS);
  const ended = await job
    .run({
      ...by,
      fireTime,
      ifNeeded,
      signal: interrupt.signal,
      onProgress: ({ stage, run }) => {
        clearTimeout(quiet);
        note(
          stage === 'waiting' ? `waiting for ${runText(job.name, run)} to end` : `started ${runText(job.name, run)}`,
        );
      },
    })
    .catch((error: unknown) => {
      if (error !== interrupt.signal.reason) throw error;
      return null;
    })
    .finally(() => {
      clearTimeout(quiet);
      interrupt.stopListening();
    });
  if (ended !== null) {
    report(call, ended);
    return true;
  }
  const { run, message } = await whatRemains(call, askedAtMs);
  if (json) output.json({ name: job.name, run, message });
  note(`stopped waiting; ${message}`);
  output.exitWith(interrupt.exitCode() ?? EXIT_CODE.failure);
  return false;
}

function report({ job: { name }, json, output }: JobCall, run: JobRun): void {
  if (json) output.json({ name, run });
  const text = outcomeText(name, run);
  if (run.outcome !== 'succeeded') throw new CliError(EXIT_CODE.failure, text);
  if (!json) output.line(printable(`${text} after ${formatDuration(Number(run.endedAtMs) - run.startedAtMs)}`));
}

/** Asks the cluster, because a replica may have started the run since the last progress report. */
async function whatRemains(
  { job, by }: JobCall,
  askedAtMs: number,
): Promise<{ readonly run: JobRun | null; readonly message: string }> {
  const isOwn = (request?: Requester | null): boolean =>
    request?.author === by.author && Number(request?.atMs) >= askedAtMs;
  const unsure = `${job.name} may still run, so check its --history`;
  try {
    // In this order, a request that starts between the two reads is still seen.
    const isWaiting = isOwn((await job.status())?.requested);
    const run = (await job.history()).find((event) => event.kind === 'run' && isOwn(event.request));
    if (run?.kind !== 'run')
      return { run: null, message: isWaiting ? unsure : 'the request was withdrawn before its run started' };
    const mayResume = run.catchUp === true && ['interrupted', 'crashed'].includes(run.outcome);
    return { run, message: outcomeText(job.name, run) + (mayResume ? `; ${unsure}` : '') };
  } catch (error) {
    return { run: null, message: `${unsure}: ${messageOf(error)}` };
  }
}
