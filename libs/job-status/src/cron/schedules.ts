import { CRONER_OPTIONS, type CronSchedule, type KnownSchedule } from '@latchkey/contracts';
import { Cron } from 'croner';
import { parseInterval } from './intervals.js';

/** Returns the first fire time after the given time, or Infinity. */
export type Schedule = (afterMs: number) => number;

const SECOND_MS = 1_000;
const MAX_CACHED_SCHEDULES = 4_096;
/** Enough for a full backlog, which is counted before each of its runs. */
const MAX_CACHED_RESULTS = 128;
const cache = new Map<string, Schedule>();

/** A stored schedule. One that cannot be read here, as with a time zone that this machine lacks, never fires. */
export function scheduleOf({ expression, timeZone }: CronSchedule): Schedule {
  const key = JSON.stringify([expression, timeZone]);
  if (cache.size > MAX_CACHED_SCHEDULES) cache.clear();
  const schedule = cache.get(key) ?? attempt(() => parseInterval(expression)) ?? parse(expression, timeZone);
  cache.set(key, schedule);
  return schedule;
}

/** Not `Cron`: the SDK's declarations include this file, and its users do not have croner's types. */
type Calendar = { nextRun(after: Date): Date | null };

/** UTC is given as an offset, because croner looks up every date of a named zone in `Intl`, which is slow. */
export const cronOf = (expression: string, timezone: string): Calendar =>
  new Cron(expression, { ...CRONER_OPTIONS, ...(timezone === 'UTC' ? { utcOffset: 0 } : { timezone }) });

/** Keeps its last results, because time zones are slow, and each reading of a job's state repeats the same questions. */
function parse(expression: string, timezone: string): Schedule {
  const cron = attempt(() => cronOf(expression, timezone));
  let results: readonly Record<'fromMs' | 'nextMs', number>[] = [];
  return (afterMs) => {
    const known = results.find(({ fromMs, nextMs }) => fromMs <= afterMs && afterMs < nextMs);
    if (known !== undefined) return known.nextMs;
    const nextMs = attempt(() => cron?.nextRun(new Date(afterMs)))?.getTime() ?? Infinity;
    if (Number.isFinite(afterMs)) results = [{ fromMs: afterMs, nextMs }, ...results].slice(0, MAX_CACHED_RESULTS);
    return nextMs;
  };
}

function attempt<Result>(compute: () => Result): Result | null {
  try {
    return compute();
  } catch {
    return null;
  }
}

export const nextOfAny = (schedules: readonly CronSchedule[], afterMs: number): number =>
  Math.min(...schedules.map((each) => scheduleOf(each)(afterMs)));

/** The last fire time after `afterMs` that is due at `nowMs`. If there is none, the first that is still to come. */
export function latestOrNext(schedule: Schedule, { afterMs, nowMs }: Record<'afterMs' | 'nowMs', number>): number {
  let fireMs = schedule(afterMs);
  // Bisects, because a job that fires every second may have been down for a month.
  for (let untilMs = nowMs; untilMs - fireMs > SECOND_MS;) {
    const middleMs = Math.floor((fireMs + untilMs) / 2);
    const nextMs = schedule(middleMs);
    if (nextMs <= nowMs) fireMs = Math.max(nextMs, middleMs);
    else untilMs = middleMs;
  }
  while (fireMs <= nowMs && schedule(fireMs) <= nowMs) fireMs = schedule(fireMs);
  return fireMs;
}

/** Whether the schedule fired at this time, while the job had it. */
export const wasDue = (known: KnownSchedule, fireMs: number): boolean =>
  fireMs <= (known.untilMs ?? Infinity) &&
  latestOrNext(scheduleOf(known), { afterMs: known.sinceMs, nowMs: fireMs }) === fireMs;

/** A time as messages give it. Any writer of a job's keys can store a number that is no time. */
export const timeText = (ms: number): string => new Date(ms).toJSON()?.replace('.000', '') ?? 'an invalid time';
