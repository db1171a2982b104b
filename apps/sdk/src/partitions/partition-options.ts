import { escapePartitionName, isWellFormedText, MAX_OWNER_CHARACTERS, MAX_WAIT_MS } from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import type { JobLogger } from '../jobs/job-logger.js';
import { stringifyExactly } from '../kv/exact-json.js';
import { kindOf } from '../options/kind-of.js';
import { CHECKED_LATER, optionCheck, type Rules } from '../options/option-checks.js';
import { PROGRESS_TIMEOUT } from '../jobs/progress.js';

export const MAX_PARTITIONS = 10_000;
export const MAX_GROUP_BYTES = 128;
export const MAX_PARTITION_NAME_BYTES = 320;
/** The size limit of all names as a JSON list. It leaves room in a value for the rest of a member's record. */
export const MAX_NAMES_BYTES = 448 * 1024;
const DEFAULT_SETTLE_MS = 30_000;
const DEFAULT_REFRESH_MS = 10_000;
const MIN_REFRESH_MS = 100;
/** A smaller number is more likely meant as seconds, and would let a call that fails at once count as working. */
const MIN_WORKING_AFTER_MS = 1_000;

export type PartitionOptions = {
  /** Makes the partitions '0' to `count - 1`. All members must give the same number. */
  readonly count?: number | undefined;
  /** The partitions, or a function that lists them. Only one member, the coordinator, evaluates it. */
  readonly names?: Iterable<string> | (() => Iterable<string> | Promise<Iterable<string>>) | undefined;
  /** Any JSON, such as this replica's URL. `ownerOf` returns it. */
  readonly owner?: unknown;
  /** How long a new member waits before it takes partitions from living members. Default 30,000. */
  readonly settleMs?: number | undefined;
  /** The most partitions that this member takes. Default: no limit. */
  readonly max?: number | undefined;
  /** How often the function `names` is called. Default 10,000. */
  readonly refreshMs?: number | undefined;
  /**
   * A call of the handler that lasts longer than this has worked, so its throw counts as a first failure and does not move
   * the partition. Default: 10 minutes. A minute is always enough for a call that has saved.
   */
  readonly workingAfterMs?: number | undefined;
  /** Without a call of `progress()` for this long, the handler's signal aborts, and the partition passes on. Default: no limit. */
  readonly progressTimeoutMs?: number | undefined;
  /** Receives failures and warnings. Default: standard error. */
  readonly logger?: JobLogger | undefined;
};

/** Checked options, with their defaults. */
export type PartitionSettings = {
  readonly count: number | null;
  readonly names: readonly string[] | (() => unknown) | null;
  readonly owner: unknown;
  readonly settleMs: number;
  readonly max: number | null;
  readonly refreshMs: number;
  readonly workingAfterMs: number | null;
  readonly progressTimeoutMs?: number | undefined;
};

export const PARTITION_RULES: Rules<Omit<PartitionOptions, 'logger'>> = {
  count: CHECKED_LATER,
  names: CHECKED_LATER,
  owner: CHECKED_LATER,
  settleMs: CHECKED_LATER,
  max: CHECKED_LATER,
  refreshMs: CHECKED_LATER,
  workingAfterMs: CHECKED_LATER,
  progressTimeoutMs: PROGRESS_TIMEOUT,
};
const checkOptions = optionCheck<PartitionOptions>('partitions', { ...PARTITION_RULES, logger: CHECKED_LATER });

export const invalid = (field: string, problem: string): InvalidArgumentError =>
  new InvalidArgumentError(`${field} ${problem}`, { details: { field } });

export function checkGroup(group: string): void {
  // A slash would put one group's keys inside another's, and an asterisk would widen its grant.
  if (typeof group !== 'string' || !/^[^/*]+$/.test(group) || Buffer.byteLength(group) > MAX_GROUP_BYTES)
    throw invalid('group', `must be text of 1 to ${MAX_GROUP_BYTES} bytes, without "/" or "*"`);
}

export function readPartitionOptions(options: PartitionOptions): PartitionSettings {
  checkOptions(options);
  const { count, names, owner, max, settleMs = DEFAULT_SETTLE_MS, refreshMs = DEFAULT_REFRESH_MS } = options;
  const { workingAfterMs, progressTimeoutMs } = options;
  if (count !== undefined && names !== undefined) throw invalid('count', 'and names cannot both be given');
  const ownerText = stringifyExactly(owner ?? null, 'owner');
  if (ownerText.length > MAX_OWNER_CHARACTERS)
    throw invalid('owner', `must not be longer than ${MAX_OWNER_CHARACTERS} characters as JSON`);
  return {
    count: count === undefined ? null : wholeNumber('count', count, 1, MAX_PARTITIONS),
    names: names === undefined ? null : typeof names === 'function' ? names : readNames(names),
    owner: JSON.parse(ownerText) ?? undefined,
    settleMs: wholeNumber('settleMs', settleMs, 0, MAX_WAIT_MS),
    max: max === undefined || max === Infinity ? null : wholeNumber('max', max, 1, MAX_PARTITIONS),
    refreshMs: wholeNumber('refreshMs', refreshMs, MIN_REFRESH_MS, MAX_WAIT_MS),
    progressTimeoutMs,
    workingAfterMs:
      workingAfterMs === undefined
        ? null
        : wholeNumber('workingAfterMs', workingAfterMs, MIN_WORKING_AFTER_MS, MAX_WAIT_MS),
  };
}

/**
 * Checks the names, and returns them sorted and without duplicates, so that a query without ORDER BY causes no write.
 */
export function readNames(given: unknown): readonly string[] {
  if (typeof given !== 'object' || given === null || !(Symbol.iterator in given))
    throw invalid('names', `must be a list of strings, not of type ${kindOf(given)}`);
  const unique = new Set<string>();
  // It has an iterator.
  for (const name of given as Iterable<unknown>)
    if (unique.add(readName(name)).size > MAX_PARTITIONS)
      throw invalid('names', `must not have more than ${MAX_PARTITIONS} entries; use count and nameFor()`);
  const names = [...unique].sort();
  if (Buffer.byteLength(JSON.stringify(names)) > MAX_NAMES_BYTES)
    throw invalid('names', `must not be larger than ${MAX_NAMES_BYTES} bytes as JSON; use count and nameFor()`);
  return names;
}

export function readName(name: unknown): string {
  if (typeof name !== 'string') throw invalid('name', `of a partition must be a string, not of type ${kindOf(name)}`);
  if (name !== '' && isWellFormedText(name) && Buffer.byteLength(escapePartitionName(name)) <= MAX_PARTITION_NAME_BYTES)
    return name;
  throw invalid(
    'name',
    `of a partition must be text of 1 to ${MAX_PARTITION_NAME_BYTES} bytes, unlike ${JSON.stringify(name.slice(0, 40))}`,
  );
}

function wholeNumber(field: string, value: number, min: number, max: number): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  const given = typeof value === 'string' ? `the string "${String(value)}"` : String(value);
  throw invalid(field, `must be a whole number from ${min} to ${max}, not ${given}`);
}
