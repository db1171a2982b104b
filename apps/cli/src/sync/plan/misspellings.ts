// A new key and a dropped key are each harmless. If they are alike, and a running instance falls back, that is probably a typing mistake.
import { isDeepStrictEqual } from 'node:util';
import { editDistance } from '@latchkey/config/rules';
import type { InstanceVerdict } from '@latchkey/sdk';
import { isFallback, overlap, type Effect } from '../../effects/effects.js';
import { isWithin, reads, type Changes, type Stack } from '../../effects/fleet.js';
import { differingParts } from '../../effects/value-parts.js';

export type Place = { readonly namespace: string; readonly path: string; readonly value: unknown };
export type Misspelling = {
  readonly removed: Place;
  readonly added: Place;
  readonly service: string;
  readonly isRefused: boolean;
};

type Evidence = {
  readonly effects: readonly Effect[];
  readonly verdicts: readonly InstanceVerdict[];
  readonly stacks: readonly Stack[];
  readonly isUnused: (place: Place) => boolean;
};

/** Beyond this many new keys, a change is a new structure, and the most likely ones are enough. */
const MAX_COMPARED_KEYS = 200;
/** As in `maximum` for `max`, or `timeoutMs` for `timeout`. */
const MAX_ENDING_LETTERS = 4;
const MAX_SHORT_WORD_LETTERS = 5;

/** The innermost places that the changes add or remove. */
export function placesOf(changes: Changes, side: 'added' | 'removed'): readonly Place[] {
  return [...changes].flatMap(([namespace, list]) =>
    list
      .flatMap(({ key, before, after }) => differingParts(key, before, after))
      .filter(({ before, after }) => (side === 'added' ? before : after) === undefined)
      .map(({ path, before, after }) => ({ namespace, path, value: side === 'added' ? after : before })),
  );
}

export function misspellingsOf(
  changes: Changes,
  { effects, verdicts, stacks, isUnused }: Evidence,
): readonly Misspelling[] {
  const all = placesOf(changes, 'added');
  const unused = new Set(all.filter(isUnused));
  const added = [...unused, ...all.filter((each) => !unused.has(each))].slice(0, MAX_COMPARED_KEYS);
  const fallbacks = effects.filter(isFallback);
  const byLease = new Map(verdicts.map((each) => [each.lease, each]));
  return (added.length === 0 ? [] : placesOf(changes, 'removed')).flatMap((removed) => {
    const twins = added.filter(
      (each) => !overlap(each.path, removed.path) && areAlike(removed, each, unused.has(each)),
    );
    const falling = twins.length === 0 ? [] : fallbacks.filter(({ path }) => overlap(path, removed.path));
    const refuses = (twin: Place): boolean => !mayBeAnotherWord(removed, twin);
    for (const twin of [...twins.filter(refuses), ...twins.filter((each) => !refuses(each))])
      for (const { namespaces, readers } of stacks) {
        // Only a key that the service would get can have been meant for it.
        if (!namespaces.includes(removed.namespace) || !namespaces.includes(twin.namespace)) continue;
        const loser = readers.find((reader) => {
          const { verdict = 'unaffected', defaulted = [], unused: dropped = [] } = byLease.get(reader.lease) ?? {};
          const usesTwin = reads(reader, twin.path) && !dropped.some((key) => isWithin(twin.path, key));
          if (!reads(reader, removed.path) || !(usesTwin || unused.has(twin))) return false;
          // A service that loses the old key and uses the new one has been prepared for a new name.
          const isLost = ({ path, before, after }: Effect): boolean =>
            after === undefined
              ? (!usesTwin || isFlag(removed)) && verdict !== 'unaffected'
              : !usesTwin || differingParts(path, before, after).length > 0;
          return (
            defaulted.some((path) => overlap(path, removed.path)) ||
            falling.some((each) => each.service === reader.name && each.namespaces === namespaces && isLost(each))
          );
        });
        if (loser !== undefined) return { removed, added: twin, service: loser.name, isRefused: refuses(twin) };
      }
    return [];
  });
}

/** A provider keeps every flag, so it cannot tell whether any code asks for the new one. */
const isFlag = ({ value }: Place): boolean => 'state' in Object(value) && 'variants' in Object(value);

/** Names are alike if the part in which they differ is. A loose likeness counts only for a key of the same file that nothing uses. */
export function areAlike(one: Place, other: Place, isUnused: boolean): boolean {
  const isStray = isUnused && one.namespace === other.namespace;
  const [left, right] = [one.path.split('/'), other.path.split('/')];
  const bare = (names: readonly string[]): string =>
    names
      .join('')
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}]/gu, '');
  // Signs other than separators have a meaning, as in `/a/*` and `/a/**`.
  const signs = ({ path }: Place): string => path.replaceAll(/[\p{L}\p{N}\s/._-]/gu, '');
  if (!isStray && signs(one) !== signs(other)) return false;
  if (bare(left) === bare(right)) return true;
  // A wrong indentation moves a key into or out of a section.
  if (left.length !== right.length) return isStray && left.at(-1) === right.at(-1);
  const differing = left.flatMap((name, at) => (name === right[at] ? [] : [[bare([name]), bare([right[at] ?? ''])]]));
  const [[old = '', now = ''] = []] = differing;
  if (differing.length > 1 || /^\d+$/.test(old + now)) return false;
  const allowed = Math.max(1, Math.floor(Math.max(old.length, now.length) / 3));
  // Flags often have the same value, and names such as `test-1` and `test-2`.
  if (isFlag(one))
    return old.replaceAll(/\d/g, '') !== now.replaceAll(/\d/g, '') && editDistance(old, now) <= Math.min(2, allowed);
  const distance = editDistance(old, now);
  // One slip in a long name is evidence by itself. In a short one it makes another word, as `sort` of `port`.
  if (!couldReplace(one.value, other.value) && (distance > 1 || allowed === 1)) return false;
  const hasSameValue = typeof one.value !== 'boolean' && isDeepStrictEqual(one.value, other.value);
  const [oldWords, newWords] = [wordsOf(one.path), wordsOf(other.path)];
  const [gone, come] = [without(oldWords, newWords), without(newWords, oldWords)];
  // Shared words make names close, as `minPoolSize` and `maxPoolSize`, and are no sign of a slip.
  const slips = isStray && hasSameValue ? allowed : Math.max(1, Math.floor(Math.max(gone.length, come.length) / 3));
  if (distance <= Math.min(allowed, slips)) return !/^\d+ \d+$/.test(`${gone} ${come}`);
  if (!isStray || !(old.includes(now) || now.includes(old))) return false;
  const hasOtherEnding =
    (old.startsWith(now) || now.startsWith(old)) && Math.abs(old.length - now.length) <= MAX_ENDING_LETTERS;
  // A further word often names another setting, as `maxRetries` beside `max`, so the value must have moved too.
  const hasMoved = (gone === '' || come === '') && hasSameValue;
  return hasOtherEnding || hasMoved;
}

/** Short words lie close together, as `port`, `part`, `sort` and `report` do, so most likenesses between them mean nothing. */
export function mayBeAnotherWord(one: Place, other: Place): boolean {
  const [oldWords, newWords] = [wordsOf(one.path), wordsOf(other.path)];
  const [gone, come] = [without(oldWords, newWords), without(newWords, oldWords)];
  const letters = (word: string): string => word.split('').sort().join('');
  if (gone === '' || come === '' || letters(gone) === letters(come)) return false;
  // A longer word that only ends alike, as `entries` and `retries` do, is no evidence either.
  if (gone.length > MAX_SHORT_WORD_LETTERS) return gone[0] !== come[0] && editDistance(gone, come) > 1;
  return gone[0] !== come[0] || (gone.length === come.length && !isDeepStrictEqual(one.value, other.value));
}

const wordsOf = (path: string): readonly string[] =>
  (path.match(/\p{Lu}+(?!\p{Ll})|\p{Lu}?[^\P{L}\p{Lu}]+|\p{N}+/gu) ?? []).map((word) => word.toLowerCase());

const without = (words: readonly string[], others: readonly string[]): string =>
  words.filter((word) => !others.includes(word)).join('');

/** A misspelt key has a value that was meant for the old one. In an env file, a number or a switch is text. */
function couldReplace(one: unknown, other: unknown): boolean {
  const kindOf = (value: unknown): string => {
    if (typeof value !== 'string') return typeof value;
    if (/^-?\d+(\.\d+)?$/.test(value)) return 'number';
    return /^(true|false)$/i.test(value) ? 'boolean' : 'string';
  };
  return one === null || other === null || kindOf(one) === kindOf(other);
}
