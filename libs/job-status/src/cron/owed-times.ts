// With `catchUp: 'all'`, no fire time makes up for another: those that wait to run, and those that need a person.
import { fireTimesIn, firstFireTimeIn } from './fire-times.js';
import type { FireTimes, JobEvent, JobSummary, OwedTimes } from './job-events.js';
import { objectsOf, type JobView } from './job-view.js';

/** How many of the latest fire times run late. */
const MAX_BACKLOG = 100;
/** The summary is written with each run, so it has limits too. */
const MAX_OWED_ENTRIES = 100;
const MAX_OWED_ERRORS = 10;

export const runsAll = ({ replicas }: JobView): boolean => replicas.some((each) => each.runsAll);

export const onlyAt = (fireTimeMs: number): FireTimes => ({ fireTimeMs, lastFireTimeMs: fireTimeMs });

export const covers = (times: FireTimes, ms: number): boolean => times.fireTimeMs <= ms && ms <= times.lastFireTimeMs;

/** The fire times that wait to run, oldest first. A job that was reset has none, or it would repeat its past. */
export function backlogOf(view: JobView, nowMs: number): readonly number[] {
  if (view.claimMs === -Infinity && view.run !== null) return [];
  const after = (fromMs: number): readonly number[] => {
    const times: number[] = [];
    for (let afterMs = fromMs; times.length <= MAX_BACKLOG; times.push(afterMs)) {
      afterMs = firstFireTimeIn(view, { afterMs, untilMs: nowMs });
      if (afterMs === Infinity) break;
    }
    return times;
  };
  let times = after(view.claimMs);
  if (times.length <= MAX_BACKLOG) return times;
  // Bisects, because a job that fires every second may have been down for a month. The first guess assumes even periods.
  let [earlyMs, lateMs] = [Number(times[0]) - 1, nowMs];
  let guessMs = nowMs - (Number(times.at(-1)) - Number(times[0]));
  for (; times.length !== MAX_BACKLOG && guessMs > earlyMs; guessMs = Math.floor((earlyMs + lateMs) / 2)) {
    times = after(guessMs);
    if (times.length > MAX_BACKLOG) earlyMs = guessMs;
    else lateMs = guessMs;
  }
  return times;
}

/**
 * The last event of a fire time decides whether it is owed. So it does no harm to apply the whole history each time, which
 * also takes in late reports and what replicas of 0.6 have done.
 */
export function owedAfter(
  view: JobView,
  owed: NonNullable<JobSummary['owed']>,
  events: readonly JobEvent[],
): JobSummary['owed'] {
  const sinceMs = owed.sinceMs ?? Infinity;
  let times = objectsOf(owed.times);
  const put = (entry: OwedTimes): void => void (times = [...without(view, times, entry), entry]);
  for (const event of events) {
    if (event.kind === 'run') {
      const { outcome, fireTimeMs, error } = event;
      if (outcome === 'succeeded') times = without(view, times, onlyAt(fireTimeMs));
      else if (outcome !== 'running' && (event.runsAll || fireTimeMs > sinceMs))
        put({ ...onlyAt(fireTimeMs), outcome, error: error ?? undefined });
    } else if (event.kind === 'missed' || event.kind === 'skipped') {
      const { fireTimeMs, lastFireTimeMs } = event;
      if (event.dismissed) times = without(view, times, event);
      else if (lastFireTimeMs > sinceMs) put({ fireTimeMs, lastFireTimeMs, outcome: 'missed' });
    }
  }
  return owed.sinceMs === null && times.length === 0 ? undefined : { ...owed, times: bounded(times) };
}

/** Takes a span out. The ends of an entry are fire times, so they stay even if the job has forgotten their schedule. */
export function without(view: JobView, times: readonly OwedTimes[], span: FireTimes): readonly OwedTimes[] {
  return times.flatMap((each) => {
    const { fireTimeMs: firstMs, lastFireTimeMs: lastMs } = each;
    if (lastMs < span.fireTimeMs || firstMs > span.lastFireTimeMs) return each;
    const parts: OwedTimes[] = [];
    if (firstMs < span.fireTimeMs) {
      const before = fireTimesIn(view, { afterMs: firstMs, untilMs: span.fireTimeMs - 1 });
      parts.push({ ...each, lastFireTimeMs: before?.lastFireTimeMs ?? firstMs });
    }
    if (lastMs > span.lastFireTimeMs) {
      const nextMs = firstFireTimeIn(view, { afterMs: span.lastFireTimeMs, untilMs: lastMs });
      parts.push({ ...each, fireTimeMs: Math.min(nextMs, lastMs) });
    }
    return parts;
  });
}

export const spanOf = (times: readonly FireTimes[]): FireTimes => ({
  fireTimeMs: Math.min(...times.map(({ fireTimeMs }) => fireTimeMs)),
  lastFireTimeMs: Math.max(...times.map(({ lastFireTimeMs }) => lastFireTimeMs)),
});

function bounded(times: readonly OwedTimes[]): readonly OwedTimes[] {
  const sorted = times
    .toSorted((one, other) => one.fireTimeMs - other.fireTimeMs)
    .map((each, index) => (index < times.length - MAX_OWED_ERRORS ? { ...each, error: undefined } : each));
  if (sorted.length <= MAX_OWED_ENTRIES) return sorted;
  const oldest = sorted.splice(0, sorted.length - MAX_OWED_ENTRIES + 1);
  return [{ ...spanOf(oldest), outcome: 'several' }, ...sorted];
}
