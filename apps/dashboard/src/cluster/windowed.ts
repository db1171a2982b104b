import type { ActivitySample } from '@latchkey/contracts';

export const WINDOW_MS = 30_000;
/** A node keeps one window more, so that the oldest point has a whole one too. */
const SPAN_MS = 300_000;

/** Each point sums up the window that ends with it, because a few writes a minute would otherwise be spikes and dots. */
export function windowed(samples: readonly ActivitySample[]): readonly ActivitySample[] {
  const within = (endMs: number, spanMs: number): readonly ActivitySample[] =>
    samples.filter(({ atMs }) => atMs <= endMs && atMs > endMs - spanMs);
  return within(samples.at(-1)?.atMs ?? 0, SPAN_MS).map(({ atMs }) => {
    const window = within(atMs, WINDOW_MS);
    const maxima = window.flatMap(({ commitMaxMs }) => commitMaxMs ?? []);
    return {
      atMs,
      writesPerSecond: meanOf(window, 'writesPerSecond') ?? 0,
      grantsPerSecond: meanOf(window, 'grantsPerSecond') ?? 0,
      commitMeanMs: meanOf(window, 'commitMeanMs', 'commitCount'),
      commitMaxMs: maxima.length === 0 ? null : Math.max(...maxima),
      diskMeanMs: meanOf(window, 'diskMeanMs', 'diskCount'),
    };
  });
}

type Field = keyof ActivitySample;

/** Without weights, one slow write in a quiet interval would count as much as a thousand in a busy one. */
function meanOf(window: readonly ActivitySample[], field: Field, weightField?: Field): number | null {
  let [sum, weights] = [0, 0];
  for (const sample of window) {
    const value = sample[field];
    if (typeof value !== 'number') continue;
    const weight = (weightField && sample[weightField]) ?? 1;
    sum += value * weight;
    weights += weight;
  }
  return weights === 0 ? null : sum / weights;
}
