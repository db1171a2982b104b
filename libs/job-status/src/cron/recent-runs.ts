// A frequent job would spend most of its writes on rewriting its history. With `compactHistory`, its routine successes
// wait in the summary, as five numbers each, and enter the history together.
import { listOf } from '../key-reader.js';
import type { JobEvent, JobRun, RecentRuns } from './job-events.js';

/** How far the key `history` may be behind. */
const MAX_RECENT_RUNS = 20;
const MAX_RECENT_MS = 60 * 60_000;

type RunEvent = JobRun & { readonly kind: 'run' };

const isRoutine = (event?: JobEvent): event is RunEvent =>
  event?.kind === 'run' && event.outcome === 'succeeded' && event.request === undefined;

const shapeOf = (run: JobRun): string =>
  JSON.stringify({ ...run, fireTimeMs: 0, startedAtMs: 0, endedAtMs: 0, fencingToken: 0 });

/** What `events` has beyond `stored`, or undefined if the history must be written. */
export function packRecent(stored: readonly JobEvent[], events: readonly JobEvent[]): RecentRuns | undefined {
  const [last, added] = [stored.at(-1), events.slice(stored.length)];
  const isAppended = stored.every((event, index) => event === events[index]);
  if (!isRoutine(last) || !isAppended || added.length > MAX_RECENT_RUNS || !added.every(isRoutine)) return undefined;
  // A row names an entry that has its other fields. A writer of 0.6 may soon drop the oldest.
  const models = new Map(
    stored
      .slice(-MAX_RECENT_RUNS)
      .filter(isRoutine)
      .map((run) => [shapeOf(run), run]),
  );
  const rows = added.flatMap((run, index) => {
    const [before, model] = [added[index - 1] ?? last, models.get(shapeOf(run))];
    if (model === undefined || run.fireTimeMs - last.fireTimeMs >= MAX_RECENT_MS) return [];
    const { fireTimeMs, startedAtMs, endedAtMs, fencingToken } = run;
    const times = [fireTimeMs - before.fireTimeMs, startedAtMs - fireTimeMs, Number(endedAtMs) - startedAtMs];
    return [[...times, fencingToken - before.fencingToken, last.fencingToken - model.fencingToken]];
  });
  return rows.length === added.length ? { after: last.fencingToken, rows } : undefined;
}

/** The whole history. A writer of 0.6 keeps the rows, and appends its own entries, which are newer. */
export function withRecent(stored: readonly JobEvent[], recent: RecentRuns | undefined): JobEvent[] {
  const runs = new Map(stored.filter(isRoutine).map((run) => [run.fencingToken, run]));
  const last = recent && runs.get(recent.after);
  if (!last) return [...stored];
  let { fireTimeMs, fencingToken } = last;
  const added = listOf(recent.rows).map((row): RunEvent => {
    const [periodMs = 0, delayMs = 0, tookMs = 0, tokens = 0, back = 0] = listOf(row);
    fireTimeMs += periodMs;
    fencingToken += tokens;
    const startedAtMs = fireTimeMs + delayMs;
    const model = runs.get(last.fencingToken - back) ?? { ...last, instance: null };
    return { ...model, fireTimeMs, fencingToken, startedAtMs, endedAtMs: startedAtMs + tookMs };
  });
  return stored.toSpliced(stored.indexOf(last) + 1, 0, ...added);
}
