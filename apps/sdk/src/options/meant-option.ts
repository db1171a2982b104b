/** Names that other calls and libraries use for the same thing. */
const SYNONYMS: readonly (readonly string[])[] = [
  ['ttlMs', 'forMs', 'maxHoldMs', 'sessionTtlMs', 'expiresInMs', 'durationMs'],
  ['timeoutMs', 'waitMs', 'requestTimeoutMs', 'hookTimeoutMs'],
  ['timeZone', 'tz'],
  ['retry', 'retries', 'attempts'],
  ['endpoints', 'url', 'host'],
];
const MAX_SLIP_CHARACTERS = 2;

/** The option, among a call's `names`, that a caller who wrote `given` has probably meant. */
export function meantOption(given: string, names: readonly string[]): string | undefined {
  const stem = stemOf(given);
  const synonyms = SYNONYMS.find((group) => group.some((name) => stemOf(name) === stem));
  return (
    names.find((name) => stemOf(name) === stem) ??
    synonyms?.find((name) => names.includes(name)) ??
    names.find((name) => isSlip(given, name))
  );
}

/** A name without its case, separators, unit and plural. */
const stemOf = (name: string): string => name.toLowerCase().replaceAll(/[_-]|(?:ms|seconds|s)$/g, '');

/** Whether the names differ in one short stretch, as after a letter that was dropped, added or swapped. */
function isSlip(given: string, name: string): boolean {
  const [shorter, longer] = [Math.min(given.length, name.length), Math.max(given.length, name.length)];
  let [start, end] = [0, 0];
  while (start < shorter && given[start] === name[start]) start += 1;
  while (start + end < shorter && given.at(-1 - end) === name.at(-1 - end)) end += 1;
  return longer - start - end <= Math.min(MAX_SLIP_CHARACTERS, start + end);
}
