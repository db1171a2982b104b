/** Up to this length, one other letter makes another word, as `sort` of `port`. */
const MAX_SHORT_WORD_LETTERS = 4;
const MIN_LETTERS = 3;

/** A name or a path without its case and separators. */
export const bareName = (name: string): string => name.toLowerCase().replaceAll(/[\s/.:\\_-]/g, '');
const withoutDigits = (name: string): string => name.replaceAll(/\d/g, '');

/** `limits/max` for `limits.max` or `/limits/max`. */
export const respelledKey = (key: string): string =>
  key
    .split(/[/.:\\]/)
    .filter(Boolean)
    .join('/');

/** Whether a path looks like a mistyped way to write another one, or something above or below it. */
export function isSlipOf(typed: string, meant: string): boolean {
  const names = meant.split('/');
  const differing = typed
    .split('/')
    .slice(0, names.length)
    .flatMap((name, at) => (name === names[at] ? [] : [[bareName(name), bareName(names[at] ?? '')] as const]));
  const [first] = differing;
  if (first === undefined) return false;
  return bareName(typed) === bareName(meant) || (differing.length === 1 && isOneKeystroke(...first));
}

function isOneKeystroke(one: string, other: string): boolean {
  if (one === other) return true;
  const [short, long] = one.length < other.length ? [one, other] : [other, one];
  // `shard1` and `shard2` are a series.
  if (long.length < MIN_LETTERS || long.length > short.length + 1 || withoutDigits(one) === withoutDigits(other))
    return false;
  let at = 0;
  while (short[at] === long[at]) at += 1;
  if (short.length < long.length) return short.slice(at) === long.slice(at + 1);
  if (short.slice(at + 1) === long.slice(at + 1)) return long.length > MAX_SHORT_WORD_LETTERS;
  return short[at] === long[at + 1] && short[at + 1] === long[at] && short.slice(at + 2) === long.slice(at + 2);
}
