/** The size of a comparison. */
export type ComparisonSettings = {
  readonly rounds: number;
  /** Multiplies the length of turns and warm-up windows. */
  readonly timeScale: number;
  readonly maxWarmUpWindows: number;
  readonly keys: number;
  /** Keys in the stage with a large store. */
  readonly largeKeys: number;
  readonly sessions: number;
  /** The delay that was asked for between hosts, and the round trip that was then measured. */
  readonly roundTripMs?: number;
  readonly echoMs?: number;
};

export const FULL_SETTINGS: ComparisonSettings = {
  rounds: 9,
  timeScale: 1,
  maxWarmUpWindows: 9,
  keys: 10_000,
  largeKeys: 1_000_000,
  sessions: 10_000,
};

export const QUICK_SETTINGS: ComparisonSettings = {
  rounds: 1,
  timeScale: 0.2,
  maxWarmUpWindows: 1,
  keys: 2_000,
  largeKeys: 5_000,
  sessions: 100,
};
