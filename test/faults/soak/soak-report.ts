import { summarize } from '../../support/measuring/statistics.js';
import { addCounts } from './tally.js';

/** The levels of a node, a database or the client at one moment. */
export type Reading = {
  readonly subject: string;
  /** Of a process, so that each of its lifetimes has its own series. */
  readonly pid?: number;
  readonly levels: Readonly<Record<string, number>>;
};

export type Sample = {
  readonly minute: number;
  readonly leader: string | null;
  readonly readings: readonly Reading[];
  /** Since the sample before. */
  readonly successes: Readonly<Record<string, number>>;
  readonly failures: Readonly<Record<string, number>>;
};

export type Point = { readonly minute: number; readonly value: number };
export type Trend = { readonly subject: string; readonly level: string; readonly points: readonly Point[] };

const MINUTES_PER_HOUR = 60;
const MIN_POINTS = 4;
/** The share of the warm-up that a restarted process gets for itself. */
const RESTART_WARM_UP_SHARE = 0.2;
const IDLE_LIMIT_MINUTES = 10;

/** The median of the slopes between all pairs (Theil-Sen), which a few outliers do not move. Null for too few points. */
export function slopePerHour(points: readonly Point[]): number | null {
  if (points.length < MIN_POINTS) return null;
  const slopes = points.flatMap((from, index) =>
    points.slice(index + 1).map((to) => (to.value - from.value) / (to.minute - from.minute)),
  );
  return summarize(slopes).p50 * MINUTES_PER_HOUR;
}

/** One series for each level of each lifetime, without the warm-up. */
export function trendsOf(samples: readonly Sample[], warmUpMinutes: number): readonly Trend[] {
  const trends = new Map<string, Trend & { readonly points: Point[] }>();
  const firstSeen = new Map<string, number>();
  for (const { minute, readings } of samples) {
    for (const { subject: name, pid, levels } of readings) {
      const subject = pid === undefined ? name : `${name} (pid ${pid})`;
      const since = firstSeen.get(subject) ?? minute;
      firstSeen.set(subject, since);
      if (minute < Math.max(warmUpMinutes, since + warmUpMinutes * RESTART_WARM_UP_SHARE)) continue;
      for (const [level, value] of Object.entries(levels)) {
        const trend = trends.get(`${subject} ${level}`) ?? { subject, level, points: [] };
        trends.set(`${subject} ${level}`, trend);
        trend.points.push({ minute, value });
      }
    }
  }
  return [...trends.values()].toSorted((one, other) => one.subject.localeCompare(other.subject));
}

/** The kinds of work that never succeeded, or have stopped: their flat series would prove nothing. */
export function idleKinds(
  samples: readonly Sample[],
  kinds: readonly string[],
  limitMinutes: number = IDLE_LIMIT_MINUTES,
): readonly string[] {
  const recent = samples.filter(({ minute }) => minute >= (samples.at(-1)?.minute ?? 0) - limitMinutes);
  return kinds.filter((kind) => recent.every(({ successes }) => (successes[kind] ?? 0) === 0));
}

export function describeSamples(samples: readonly Sample[], warmUpMinutes: number): string {
  const totals = (countsOf: (sample: Sample) => Readonly<Record<string, number>>): string[] => {
    const counts: Record<string, number> = {};
    for (const sample of samples) addCounts(counts, countsOf(sample));
    const lines = Object.entries(counts).map(([name, count]) => `  ${name}: ${count}`);
    return lines.length === 0 ? ['  none'] : lines.toSorted();
  };
  return [
    `Levels after a warm-up of ${warmUpMinutes.toFixed(1)} minutes`,
    'A slope from less than half an hour says little. A process that ended during its warm-up has no rows.',
    row('', '', ['minutes', 'first', 'last', 'median', 'per hour']),
    ...trendsOf(samples, warmUpMinutes).map(trendRow),
    '\nSuccesses',
    ...totals(({ successes }) => successes),
    '\nFailures',
    ...totals(({ failures }) => failures),
    '\nSamples by leader',
    ...totals(({ leader }) => ({ [leader ?? 'none']: 1 })),
  ].join('\n');
}

function trendRow({ subject, level, points }: Trend): string {
  const [first, last] = [points[0], points.at(-1)];
  const figures = [first?.value, last?.value, summarize(points.map(({ value }) => value)).p50, slopePerHour(points)];
  const span = `${first?.minute.toFixed(1)}-${last?.minute.toFixed(1)}`;
  return row(subject, level, [span, ...figures.map((figure) => figure?.toFixed(2) ?? '-')]);
}

const row = (subject: string, level: string, cells: readonly string[]): string =>
  subject.padEnd(26) + level.padEnd(24) + cells.map((cell) => cell.padStart(11)).join(' ');
