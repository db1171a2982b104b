export type Surface = 'chart' | 'cli' | 'http' | 'metrics' | 'sdk' | 'settings' | 'subpaths';

export type IntendedBreak = {
  readonly surface: Surface;
  /** Words of the line in the changelog that tells users what to change. */
  readonly changelog: string;
  /** Each is a line that the comparison reports, or a pattern for a change that shows in several. */
  readonly reported: readonly (string | RegExp)[];
};

/** What this build breaks on purpose in the surface of the last release. Empty the list when a release is recorded. */
export const INTENDED_BREAKS: readonly IntendedBreak[] = [
  {
    surface: 'cli',
    changelog: '`--check`',
    reported: [
      /^latchkey config (set|delete|rollback|undo|import|apply) --check: removed$/,
      /^latchkey (lock|elect|once) --wait: removed$/,
      /^latchkey (node|wait-safe-to-stop) --id: removed$/,
      'latchkey kv watch --key: removed',
      'latchkey rollout status --follow: removed',
      'latchkey up --data: removed',
    ],
  },
  { surface: 'cli', changelog: '`--kill-after`', reported: [/^latchkey (lock|once) --kill-after: default changed$/] },
  { surface: 'sdk', changelog: '`latchkey.locks(prefix)`', reported: [/^@latchkey\/sdk\S* \S+\.locks: removed$/] },
  { surface: 'sdk', changelog: '`@WithLock`', reported: [/^@latchkey\/sdk\/nest WithLock(Options)?: removed$/] },
  {
    surface: 'sdk',
    changelog: '`fencedWrite`',
    reported: [
      '@latchkey/sdk fencedWrite(write)(client): changed from FencedClient<Sql>[] to FencedClient<Sql>',
      '@latchkey/sdk fencedWrite(sql): changed from SqlRunner to Sql',
    ],
  },
  { surface: 'sdk', changelog: '`SECRET_DELETED`', reported: [/no longer includes "(SECRET_DELETED|MASKED)"$/] },
  { surface: 'http', changelog: '`SECRET_DELETED`', reported: [/code: fewer choices$/] },
  { surface: 'sdk', changelog: '`onSlowInflow`', reported: [/\.onSlowInflow: removed$/] },
];

/** Returns a line for each break that the list lacks, and for each item of the list that matches no break. */
export function mismatches(
  surface: Surface,
  breaks: readonly string[],
  intended: readonly IntendedBreak[] = INTENDED_BREAKS,
): string[] {
  const items = intended.filter((entry) => entry.surface === surface).flatMap(({ reported }) => reported);
  const matches = (item: string | RegExp, line: string): boolean =>
    typeof item === 'string' ? item === line : item.test(line);
  return [
    ...breaks.filter((line) => !items.some((item) => matches(item, line))).map((line) => `not listed: ${line}`),
    ...items.filter((item) => !breaks.some((line) => matches(item, line))).map((item) => `no such break: ${item}`),
  ];
}
