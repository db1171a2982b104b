import type { Consistency, RangeRequest, RangeResult, WireRange, WireRecord } from '@latchkey/contracts';
import { despiteCompaction } from '@latchkey/job-status';
import type { RequestPort } from '../requests/request-port.js';
import { historyChangedError, type HistoryGuard } from '../watch/history-guard.js';
import { rangeAfter } from './key-range.js';

/**
 * How many records one page requests. A node returns fewer when they are large. Each page makes it scan the rest of the
 * range.
 */
export const RANGE_PAGE_SIZE = 2_500;

export type Snapshot = { readonly revision: number; readonly records: readonly WireRecord[] };
type PageOptions = { readonly revision?: number; readonly keysOnly?: boolean; readonly consistency?: Consistency };
export type SnapshotOptions = Pick<PageOptions, 'keysOnly'>;

/** Reads on after a node's page, at the same revision, until the range or its limit is reached. */
export async function readRange(
  requests: RequestPort,
  request: RangeRequest & { readonly op: 'range' },
  history: Pick<HistoryGuard, 'epoch'>,
): Promise<RangeResult> {
  const first = await requests.call(request);
  const { epoch } = history;
  const { revision = first.revision, limit = 0 } = request;
  const maxCount = limit === 0 ? Infinity : limit;
  let { records, more } = first;
  while (more && records.length < maxCount) {
    const last = records.at(-1);
    const range = last === undefined ? null : rangeAfter(request.range, last.key);
    if (range === null) break;
    const page = await requests.call({ ...request, range, revision, limit: Math.max(0, limit - records.length) });
    if (history.epoch !== epoch) throw historyChangedError();
    [records, more] = [records.concat(page.records), page.more];
  }
  return { ...first, records, more };
}

/** Everything in a range as of one revision, read page by page. */
export function readSnapshot(
  requests: RequestPort,
  range: WireRange,
  options: SnapshotOptions = {},
): Promise<Snapshot> {
  return despiteCompaction(() => readPages(requests, range, options));
}

/** Several ranges as of one revision. */
export function readSnapshots(
  requests: RequestPort,
  [first, ...others]: readonly WireRange[],
  options: SnapshotOptions = {},
): Promise<readonly Snapshot[]> {
  return despiteCompaction(async () => {
    if (first === undefined) return [];
    const snapshot = await readPages(requests, first, options);
    return [
      snapshot,
      ...(await Promise.all(
        others.map((range) => readPages(requests, range, { ...options, revision: snapshot.revision })),
      )),
    ];
  });
}

async function readPages(requests: RequestPort, range: WireRange, options: PageOptions = {}): Promise<Snapshot> {
  const snapshot = { revision: 0, records: [] as WireRecord[] };
  for await (const page of pagesOf(requests, range, options)) {
    snapshot.revision = page.revision;
    snapshot.records.push(...page.records);
  }
  return snapshot;
}

/** The pages of a range, all at one revision. A page is requested only when the reader asks for it. */
export async function* pagesOf(
  requests: RequestPort,
  range: WireRange,
  options: PageOptions,
): AsyncGenerator<Snapshot, void> {
  let page = await requests.call({ op: 'range', range, ...options, limit: RANGE_PAGE_SIZE });
  const { revision = page.revision } = options;
  for (;;) {
    yield { revision, records: page.records };
    const last = page.more ? page.records.at(-1) : undefined;
    const rest = last === undefined ? null : rangeAfter(range, last.key);
    if (rest === null) return;
    page = await requests.call({ op: 'range', range: rest, ...options, limit: RANGE_PAGE_SIZE, revision });
  }
}
