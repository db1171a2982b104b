const UNIT_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;
const DURATION = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/;

/** The milliseconds of `500ms`, `10s` or `1.5m`, not rounded. NaN for any other text. */
export function parseDuration(text: string): number {
  const [, amount, unit] = DURATION.exec(text) ?? [];
  return Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS];
}

/** For people: `0.4 ms`, `850 ms`, `12.3 s`, `4 min 10 s`, `2 h 5 min`, `3 d 4 h`. */
export function formatDuration(ms: number): string {
  if (ms < 10) return `${Math.round(Math.max(0, ms) * 10) / 10} ms`;
  if (ms < UNIT_MS.s) return `${Math.floor(ms)} ms`;
  if (ms < UNIT_MS.m) return `${Math.floor(ms / 100) / 10} s`;
  const [large, small] =
    ms < UNIT_MS.h ? (['m', 's'] as const) : ms < UNIT_MS.d ? (['h', 'm'] as const) : (['d', 'h'] as const);
  const part = (count: number, unit: string): string => `${Math.floor(count)} ${unit === 'm' ? 'min' : unit}`;
  const rest = (ms % UNIT_MS[large]) / UNIT_MS[small];
  return part(ms / UNIT_MS[large], large) + (rest < 1 ? '' : ` ${part(rest, small)}`);
}
