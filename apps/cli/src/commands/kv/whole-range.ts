import type { WireRange } from '@latchkey/contracts';
import type { KvRangeResult, Latchkey, RangeOptions } from '@latchkey/sdk';
import { rangeAfter } from '@latchkey/sdk-core';

/** Reads every page of a range at one revision. */
export async function readWholeRange(
  { kv }: Latchkey,
  range: WireRange,
  options: RangeOptions,
): Promise<KvRangeResult> {
  const first = await kv.range(range, options);
  const { revision = first.revision } = options;
  const entries = [...first.entries];
  let page = first;
  while (page.more) {
    const last = page.entries.at(-1);
    const rest = last === undefined ? null : rangeAfter(range, last.key);
    if (rest === null) break;
    page = await kv.range(rest, { ...options, revision });
    entries.push(...page.entries);
  }
  return { ...first, entries, more: page.more };
}
