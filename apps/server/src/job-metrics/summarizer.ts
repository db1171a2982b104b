import { createContext, Script } from 'node:vm';
import { STALLED_LABEL } from '@latchkey/contracts';
import {
  isJob,
  Ledger,
  isOnlySlow,
  readGroup,
  readLiveness,
  repairOfGroup,
  repairOfJob,
  statusOf,
  viewOf,
  type KeyRecord,
  type RangeReader,
} from '@latchkey/job-status';
import { GROUP_GAUGES, JOB_GAUGES, summaryOf } from './gauges.js';
import type { Observation, Summarize, Summary } from './messages.js';

/** Any writer of a job's keys can store schedules that take hours to evaluate. They must not hide the other jobs. */
const MAX_JOB_MS = 1_000;
const CALL_WORK = new Script('work()');
const context = createContext();

/** `compute` returns null for keys that are no job or group. */
type Task = { readonly subject: Observation; readonly compute: () => Summary | null };

/** Derives the state of jobs and groups from copies of their records, with the code that the CLI uses. */
export function createSummarizer(): Summarize {
  const records: KeyRecord[] = [];
  return async (items) => {
    const tasks: Task[] = [];
    for (const item of items) {
      if ('key' in item) records.push(item);
      else
        tasks.push({
          subject: item,
          compute: await prepare(item, records.splice(0)).catch(() => () => unreadable(item)),
        });
    }
    return computeInTime(tasks);
  };
}

const unreadable = (subject: Observation): Summary =>
  subject.kind === 'job' ? summaryOf(subject, JOB_GAUGES, null) : summaryOf(subject, GROUP_GAUGES, null);

async function prepare(subject: Observation, records: readonly KeyRecord[]): Promise<Task['compute']> {
  const { kind, name, nowMs, instances, isOverQuota, isTooLarge } = subject;
  if (isTooLarge) return () => unreadable(subject);
  // The locks' range ends with a surrogate pair, which JavaScript orders before some characters that UTF-8 does not.
  const read: RangeReader = async ({ from, to }) => ({
    revision: 0,
    more: false,
    records: records.filter(({ key }) => key >= from && (key < to || Buffer.from(key).compare(Buffer.from(to)) < 0)),
  });
  if (kind === 'group') {
    const group = await readGroup(read, name, { instances, isOverQuota });
    const summary = group && {
      ...summaryOf(subject, GROUP_GAUGES, group),
      ...(group.needsAttention && { repair: repairOfGroup(group) }),
    };
    return () => summary;
  }
  const view = viewOf(name, records, 0);
  if (!isJob(view)) return () => null;
  const isAlive = await readLiveness(read, view);
  const holder = records.find(({ key }) => key.startsWith('locks/'));
  const isHeld = [view.run, view.extra].some(
    (run) => run?.outcome === 'running' && run.fencingToken === holder?.createRevision,
  );
  const stalled = instances.find(({ lease }) => isHeld && holder?.key.includes(`/${lease}`));
  const stalledSinceMs = Date.parse(stalled?.labels[STALLED_LABEL] ?? '') || null;
  return () => {
    const job = statusOf(new Ledger(view, isAlive), nowMs, stalledSinceMs);
    const advice = job.needsAttention && { repair: repairOfJob(job, view), isOnlySlow: isOnlySlow(job, view, nowMs) };
    return { ...summaryOf(subject, JOB_GAUGES, job), ...advice };
  };
}

/** A time limit starts a thread, so the tasks share one. A task is given up only if it has had all of the time. */
function computeInTime(tasks: readonly Task[]): readonly Summary[] {
  const results: (Summary | null)[] = [];
  context['work'] = () => tasks.slice(results.length).forEach(({ compute }) => results.push(compute()));
  for (let [first] = tasks; first !== undefined; first = tasks[results.length]) {
    try {
      CALL_WORK.runInContext(context, { timeout: MAX_JOB_MS });
    } catch {
      if (tasks[results.length] === first) results.push(unreadable(first.subject));
    }
  }
  return results.filter((summary) => summary !== null);
}
