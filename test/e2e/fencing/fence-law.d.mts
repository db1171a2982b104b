export const WRITES_TABLE_SQL: string;
export const SOURCES: readonly string[];
export function checkLaw(options: {
  readonly sdk: unknown;
  readonly pg: unknown;
  readonly DataSource: unknown;
  readonly url: string;
  readonly source: string;
  readonly seed: number;
  readonly numRuns: number;
}): Promise<Record<'resolved' | 'stale' | 'failed', number>>;
