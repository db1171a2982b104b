import type { ActivitySample } from '@latchkey/contracts';

export const WINDOW_MS = 30_000;

/** Each sample sums up the window that ends with it, because a few writes a minute would otherwise be spikes and dots. */
export function windowed(samples: readonly ActivitySample[]): readonly ActivitySample[] {
  return samples.map(({ atMs }) => {
    const window = samples.filter((sample) => sample.atMs <= atMs && sample.atMs > atMs - WINDOW_MS);
    const valuesOf = (field: keyof ActivitySample): number[] => window.flatMap((sample) => sample[field] ?? []);
    const meanOf = (field: keyof ActivitySample): number | null => {
      const values = valuesOf(field);
      return values.length === 0 ? null : values.reduce((sum, value) => sum + value) / values.length;
    };
    const maxima = valuesOf('commitMaxMs');
    return {
      atMs,
      writesPerSecond: meanOf('writesPerSecond') ?? 0,
      grantsPerSecond: meanOf('grantsPerSecond') ?? 0,
      commitMeanMs: meanOf('commitMeanMs'),
      commitMaxMs: maxima.length === 0 ? null : Math.max(...maxima),
      diskMeanMs: meanOf('diskMeanMs'),
    };
  });
}
