/** What the test asks a probe. `beginWindow`: forget what was measured so far. */
export type ProbeQuestion = { readonly type: 'beginWindow' } | { readonly type: 'report' };

/** Of the time since the last `beginWindow`, and of this moment. */
export type ProbeReport = {
  /** The most CPU time of the main thread between two timers. 0 unless BENCH_MEASURE_BLOCKS is set. */
  readonly longestBlockMs: number;
  readonly residentBytes: number;
};
