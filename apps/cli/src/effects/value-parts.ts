import { isDeepStrictEqual } from 'node:util';
import { printable, printableJson } from '../output/printable.js';

/** A place at which two values differ. A side is undefined where it lacks that place. */
export type Part = { readonly path: string; readonly before: unknown; readonly after: unknown };

const MAX_VALUE_CHARACTERS = 100;
const CONTEXT_CHARACTERS = 20;

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** The innermost fields and items that differ. */
export function differingParts(path: string, before: unknown, after: unknown): readonly Part[] {
  if (isDeepStrictEqual(before, after)) return [];
  if (Array.isArray(before) && Array.isArray(after)) return differingItems(path, before, after);
  if (!isObject(before) || !isObject(after)) return [{ path, before, after }];
  const [old, now] = [new Map(Object.entries(before)), new Map(Object.entries(after))];
  return [...new Set([...old.keys(), ...now.keys()])].flatMap((name) =>
    differingParts(`${path}/${name}`, old.get(name), now.get(name)),
  );
}

/** The objects whose common fields change their order. */
export function reorderedParts(path: string, before: unknown, after: unknown): readonly Part[] {
  if (Array.isArray(before) && Array.isArray(after))
    return before.flatMap((item, at) =>
      isDeepStrictEqual(item, after[at]) ? reorderedParts(`${path}/${at}`, item, after[at]) : [],
    );
  if (!isObject(before) || !isObject(after)) return [];
  const [old, now] = [before, after].map((each) =>
    Object.keys(each).filter((name) => Object.hasOwn(before, name) && Object.hasOwn(after, name)),
  );
  const inner = (old ?? []).flatMap((name) => reorderedParts(`${path}/${name}`, before[name], after[name]));
  return isDeepStrictEqual(old, now) ? inner : [{ path, before, after }, ...inner];
}

/** An insertion shifts the items after it, which have not changed. So items are matched by value before they are by position. */
function differingItems(path: string, before: readonly unknown[], after: readonly unknown[]): readonly Part[] {
  const [gone, come] = [unmatched(before, after), unmatched(after, before)];
  const areInPlace = gone.length === come.length && gone.every((index, at) => index === come[at]);
  const others = (list: readonly unknown[], indexes: readonly number[]): readonly unknown[] => {
    const skipped = new Set(indexes);
    return list.filter((_, index) => !skipped.has(index));
  };
  const isReordered = !isDeepStrictEqual(others(before, gone), others(after, come));
  if (isReordered || areInPlace)
    return Array.from({ length: Math.max(before.length, after.length) }, (_, index) =>
      differingParts(`${path}/${index}`, before[index], after[index]),
    ).flat();
  return [
    ...gone.map((index) => ({ path: `${path}/${index}`, before: before[index], after: undefined })),
    ...come.map((index) => ({ path: `${path}/${index}`, before: undefined, after: after[index] })),
  ];
}

/** The positions of the items that the other list lacks. */
function unmatched(items: readonly unknown[], others: readonly unknown[]): readonly number[] {
  const counts = new Map<string, number>();
  const add = (item: unknown, count: number): number => {
    const text = JSON.stringify(item);
    return counts.set(text, (counts.get(text) ?? 0) + count).get(text) ?? 0;
  };
  for (const item of others) add(item, 1);
  return [...items.keys()].filter((index) => add(items[index], -1) < 0);
}

export function partText({ path, before, after }: Part): string {
  if (before === undefined) return `${printable(path)}: added ${shortJson(after)}`;
  if (after === undefined) return `${printable(path)}: removed ${shortJson(before)}`;
  const [old, now] = [printableJson(before), printableJson(after)];
  let same = 0;
  while (same < old.length && old[same] === now[same]) same += 1;
  // Two long texts are shown from just before their first difference.
  const start = Math.max(old.length, now.length) > MAX_VALUE_CHARACTERS ? Math.max(0, same - CONTEXT_CHARACTERS) : 0;
  return `${printable(path)}: ${excerpt(old, start)} → ${excerpt(now, start)}`;
}

export const shortJson = (value: unknown): string => excerpt(printableJson(value), 0);

function excerpt(text: string, start: number): string {
  const end = start + MAX_VALUE_CHARACTERS;
  return `${start > 0 ? '…' : ''}${text.slice(start, end)}${end < text.length ? '…' : ''}`;
}
