// The fire times that a job has had, under all of its schedules.
import type { KnownSchedule } from '@latchkey/contracts';
import type { FireTimes } from './job-events.js';
import { hasSchedule, type JobView } from './job-view.js';
import { latestOrNext, scheduleOf, type Schedule } from './schedules.js';

/** Allows for the start of a run, and for clocks that differ a little. */
export const MISSED_AFTER_MS = 5_000;
/** A stored time that is further ahead comes from a wrong clock. */
export const MAX_AHEAD_MS = 60_000;
/** A gap of more periods than this is nearer to two than to one, so it has lost a run. */
const MAX_GAP_PERIODS = 1.5;

type Span = { readonly afterMs: number; readonly untilMs: number };
type Stretch = Span & { readonly schedule: Schedule; readonly firstMs: number };

/** The first fire time in the span, or Infinity. Much cheaper than `fireTimesIn`. */
export const firstFireTimeIn = (view: JobView, span: Span): number =>
  Math.min(...stretchesIn(view, span).map(({ firstMs }) => firstMs));

export function fireTimesIn(view: JobView, span: Span): FireTimes | null {
  const stretches = stretchesIn(view, span);
  if (stretches.length === 0) return null;
  const lasts = stretches.map(({ schedule, afterMs, untilMs }) => latestOrNext(schedule, { afterMs, nowMs: untilMs }));
  return { fireTimeMs: Math.min(...stretches.map(({ firstMs }) => firstMs)), lastFireTimeMs: Math.max(...lasts) };
}

/** The latest fire time that the job has had, whether it ran or not, or -Infinity. */
export function latestFireMs(view: JobView, nowMs: number): number {
  const afterMs = latestPlausible([view.claimMs, view.summary.throughMs], nowMs);
  return fireTimesIn(view, { afterMs, untilMs: nowMs })?.lastFireTimeMs ?? afterMs;
}

export const latestPlausible = (times: readonly (number | null | undefined)[], nowMs: number): number =>
  Math.max(...times.map((ms) => ms ?? -Infinity).filter((ms) => ms <= nowMs + MAX_AHEAD_MS));

const firesAt = (schedule: Schedule, ms: number): boolean => ms > -Infinity && schedule(ms - 1) === ms;

/** Until a job has had a fire time, any time is as good as another. */
export const isOffSchedule = (view: JobView, ms: number, nowMs: number): boolean =>
  ms !== view.claimMs &&
  latestFireMs(view, nowMs) > -Infinity &&
  !view.known.some((each) => firesAt(scheduleOf(each), ms));

/** For each schedule that fired in the span, the part of the span in which it counts. */
function stretchesIn(view: JobView, span: Span): readonly Stretch[] {
  const current = view.known.filter((each) => hasSchedule(view.schedules, each));
  // After several changes, the gap belongs to the schedule of the last fire time.
  const last = view.known.filter(
    (each) => span.afterMs < (each.untilMs ?? -Infinity) && firesAt(scheduleOf(each), span.afterMs),
  );
  return view.known.flatMap((each) => {
    const successors = last.length === 0 || last.includes(each) ? current : [];
    const afterMs = Math.max(span.afterMs, each.sinceMs);
    const untilMs = Math.min(span.untilMs, current.includes(each) ? Infinity : endOf(each, successors, span.afterMs));
    const schedule = scheduleOf(each);
    const firstMs = afterMs < untilMs ? schedule(afterMs) : Infinity;
    return firstMs <= untilMs ? { schedule, afterMs, untilMs, firstMs } : [];
  });
}

/**
 * Until when a former schedule counts. That is usually when it was replaced. But a change from 3:00 to 1:00 that is
 * deployed at 2:00 leaves that night without a run, so the former schedule then keeps its next fire time.
 * @param lastMs the last fire time that is accounted for
 */
function endOf(former: KnownSchedule, current: readonly KnownSchedule[], lastMs: number): number {
  const changeMs = former.untilMs ?? -Infinity;
  if (changeMs <= lastMs || current.length === 0) return changeMs;
  const schedule = scheduleOf(former);
  const droppedMs = schedule(changeMs);
  // An earlier miss shows anyway.
  if (droppedMs === Infinity || schedule(Math.max(lastMs, former.sinceMs)) < droppedMs) return changeMs;
  const previousMs = lastMs > -Infinity ? lastMs : droppedMs - (schedule(droppedMs) - droppedMs);
  const nextMs = Math.min(...current.map((each) => scheduleOf(each)(Math.max(changeMs, each.sinceMs))));
  const passed = current.flatMap((each) => {
    const passedMs = latestOrNext(scheduleOf(each), { afterMs: previousMs, nowMs: each.sinceMs });
    // One that has returned after a rollback is as good as new, unless it has fired meanwhile or the job began with it.
    const isNew = lastMs > -Infinity ? scheduleOf(each)(each.sinceMs) > changeMs : each.sinceMs >= changeMs;
    return isNew && passedMs <= each.sinceMs ? passedMs : [];
  });
  const formerPeriodMs = firesAt(schedule, previousMs) ? droppedMs - previousMs : schedule(droppedMs) - droppedMs;
  const periodMs = Math.max(droppedMs - previousMs, formerPeriodMs, nextMs - Math.max(...passed));
  return nextMs - previousMs > MAX_GAP_PERIODS * periodMs ? droppedMs : changeMs;
}
