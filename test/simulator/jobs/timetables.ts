// Fire times, worked out from docs/reference/jobs.md without the product's parser or the machine's time zone data.

export const HOUR_MS = 3_600_000;
export const DAY_MS: number = 24 * HOUR_MS;
const STEP_MS = HOUR_MS / 2;

export type Timetable = {
  readonly expression: string;
  readonly timeZone: string;
  /** The shortest and the longest time between two fire times. */
  readonly periodMs: Record<'min' | 'max', number>;
  /** The first fire time after the given time. */
  readonly next: (afterMs: number) => number;
};

/** Valid from November 2026 to March 2028. */
const ZONES = {
  UTC: { hours: 0, summer: [] },
  'Europe/Berlin': { hours: 1, summer: ['2027-03-28T01:00Z', '2027-10-31T01:00Z'].map(Date.parse) },
  'America/New_York': { hours: -5, summer: ['2027-03-14T07:00Z', '2027-11-07T06:00Z'].map(Date.parse) },
};
type Zone = keyof typeof ZONES;

export const CLOCK_CHANGES: readonly number[] = Object.values(ZONES).flatMap(({ summer }) => summer);

export const timeOf = (ms: number): string => new Date(ms).toJSON();

function localMs(zone: Zone, ms: number): number {
  const [fromMs = 0, untilMs = 0] = ZONES[zone].summer;
  return ms + (ZONES[zone].hours + Number(fromMs <= ms && ms < untilMs)) * HOUR_MS;
}

function firstThat(fires: (ms: number) => boolean): Timetable['next'] {
  const known = new Map<number, number>();
  const from = (step: number): number => {
    const ms = known.get(step) ?? (fires(step * STEP_MS) ? step * STEP_MS : from(step + 1));
    known.set(step, ms);
    return ms;
  };
  return (afterMs) => from(Math.floor(afterMs / STEP_MS) + 1);
}

/** Fires when the local clock first reaches or passes half past the hour. */
function daily(hour: number, timeZone: Zone): Timetable {
  const dayAt = (ms: number): number => Math.floor((localMs(timeZone, ms) - hour * HOUR_MS - STEP_MS) / DAY_MS);
  return {
    expression: `30 ${hour} * * *`,
    timeZone,
    periodMs: { min: DAY_MS - HOUR_MS, max: DAY_MS + HOUR_MS },
    next: firstThat((ms) => dayAt(ms) > Math.max(dayAt(ms - STEP_MS), dayAt(ms - HOUR_MS))),
  };
}

const everySixHours = (timeZone: Zone): Timetable => ({
  expression: '30 */6 * * *',
  timeZone,
  periodMs: { min: 5 * HOUR_MS, max: 7 * HOUR_MS },
  next: firstThat((ms) => localMs(timeZone, ms) % (6 * HOUR_MS) === STEP_MS),
});

const everySeconds = (seconds: number, first: number): Timetable => ({
  expression: `${first}/${seconds} * * * * *`,
  timeZone: 'UTC',
  periodMs: { min: seconds * 1_000, max: seconds * 1_000 },
  next: (afterMs) => ((Math.floor((afterMs / 1_000 - first) / seconds) + 1) * seconds + first) * 1_000,
});

export const NIGHTLY: readonly Timetable[] = [
  daily(1, 'UTC'),
  daily(3, 'UTC'),
  daily(2, 'Europe/Berlin'),
  daily(22, 'Europe/Berlin'),
  daily(1, 'America/New_York'),
  daily(2, 'America/New_York'),
  everySixHours('Europe/Berlin'),
];

export const FREQUENT: readonly Timetable[] = [
  everySeconds(10, 0),
  everySeconds(20, 5),
  everySeconds(30, 0),
  everySeconds(30, 22),
];

/** Neither divides a minute, so no cron expression has their fire times. */
export const INTERVALS: readonly Timetable[] = [14, 45].map((seconds) => ({
  ...everySeconds(seconds, 0),
  expression: `@every ${seconds}s`,
}));
