import type { AuthInfo } from '@latchkey/contracts';
import { inSteps, type Pause } from './in-steps.js';

const PAGE_SIZE = 2_500;
/** How often a read is tried, because history may be compacted faster than its parts are read. */
const MAX_READ_TRIES = 5;

export type KeyRecord = {
  readonly key: string;
  readonly value?: string | undefined;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly updatedAtMs?: number;
};
type Range = { readonly from: string; readonly to: string; readonly keysOnly?: boolean; readonly revision?: number };
type Page = { readonly revision: number; readonly records: readonly KeyRecord[]; readonly more: boolean };
/** Reads one page of keys, through the SDK or over HTTP. */
export type RangeReader = (range: Range & { readonly limit: number }) => Promise<Page>;

export const rangeOf = (prefix: string): Range => ({ from: prefix, to: `${prefix}\u{10FFFF}` });
export const rangeAt = (key: string): Range => ({ from: key, to: `${key}!` });

/** The code of an error of the SDK, or of an HTTP response. */
export const codeOf = (error: unknown): unknown => (Object(error).body ?? Object(error)).code;

/** Begins again if a compaction overtakes several requests that `read` makes at the revision of its first. */
export async function despiteCompaction<Result>(read: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await read();
    } catch (error) {
      if (codeOf(error) !== 'COMPACTED' || attempt === MAX_READ_TRIES) throw error;
    }
  }
}

/** All pages, at one revision. */
export async function readAll(read: RangeReader, range: Range): Promise<Omit<Page, 'more'>> {
  let page = await read({ ...range, limit: PAGE_SIZE });
  const { revision = page.revision } = range;
  const records = [...page.records];
  while (page.more) {
    page = await read({ ...range, from: records.at(-1)?.key ?? range.from, revision, limit: PAGE_SIZE });
    records.push(...page.records.slice(1));
  }
  return { revision, records };
}

/** Null for a key that is missing, or that an application uses for other text. */
export function jsonIn<Value>(record: KeyRecord | undefined): Partial<Value> | null {
  try {
    return JSON.parse(record?.value ?? 'null');
  } catch {
    return null;
  }
}

export const listOf = <Item>(value: readonly Item[] | undefined): readonly Item[] =>
  Array.isArray(value) ? value : [];

/** The parts of `root` that the caller may read, because a node refuses a range that is only partly granted. */
export function readablePrefixes({ enabled, admin, grants = [] }: AuthInfo, root: string): readonly string[] {
  const stems = grants.flatMap((grant) => {
    if (grant.permission !== 'read' || !grant.resource.startsWith('key')) return [];
    return grant.resource === 'key' || /[*/]$/.test(grant.name) ? grant.name.replace(/\*$/, '') : `${grant.name}/`;
  });
  if (!enabled || admin === true || stems.some((stem) => root.startsWith(stem))) return [root];
  const inside = [...new Set(stems.filter((stem) => stem.startsWith(root)))].sort();
  return inside.filter((stem) => !inside.some((other) => other !== stem && stem.startsWith(other)));
}

export type Holder = { readonly lease: string; readonly fencingToken: number };

/** The holders of an exclusive lock and of those below it, by name. Unlike a listing of locks, a range can be paged. */
export async function readHolders(
  read: RangeReader,
  lock: string,
  revision?: number,
  pause?: Pause,
): Promise<ReadonlyMap<string, Holder>> {
  const { records } = await readAll(read, {
    ...rangeOf(`locks/${lock}/`),
    keysOnly: true,
    ...(revision !== undefined && { revision }),
  });
  const holders = new Map<string, Holder>();
  await inSteps(records, pause, ({ key, createRevision: fencingToken }) => {
    const end = key.lastIndexOf('/');
    const lock = key.slice('locks/'.length, end);
    if (fencingToken < (holders.get(lock)?.fencingToken ?? Infinity))
      holders.set(lock, { lease: key.slice(end + 1), fencingToken });
  });
  return holders;
}
