// A death ends all partitions of a process, so it takes several deaths to tell which of them is the cause.
import type { CrashRecord } from '@latchkey/contracts';

/** A partition that has run for this long is no longer under suspicion. */
export const CLEARED_AFTER_MS = 120_000;
const DELAY_AFTER_DEATHS = 3;
/** Suspects start in turns. The time for all turns doubles with each death, in case the cause is slow to act. */
const MAX_TURNS = 8;
const FIRST_ROUND_MS = 16_000;
const MAX_ROUND_MS = 2 * CLEARED_AFTER_MS;
const FIRST_CULPRIT_DELAY_MS = 15_000;
const CULPRIT_DELAY_FACTOR = 4;
const MAX_CULPRIT_DELAY_MS = 300_000;

const UNSUSPECTED: CrashRecord = { deaths: 0, suspects: 0, position: 0, delayMs: 0 };

const isCulprit = ({ deaths, suspects }: CrashRecord): boolean => suspects === 1 && deaths >= DELAY_AFTER_DEATHS;

/**
 * The records that change when a member dies; null clears a partition. The cause was running at every death, so the
 * suspects are the running partitions that have seen the most deaths.
 * @param names that were assigned to the member
 */
export function blame(
  names: readonly string[],
  records: ReadonlyMap<string, CrashRecord | null>,
): ReadonlyMap<string, CrashRecord | null> {
  const all = names.map((name) => ({ name, ...(records.get(name) ?? UNSUSPECTED) }));
  const running = all.filter(({ delayMs }) => delayMs === 0);
  const culprits = running.filter(isCulprit);
  // A known culprit explains the death, which then says nothing about the others.
  if (culprits.length > 0) return new Map(culprits.map(({ name, deaths }) => [name, recordOf(deaths + 1, 1, 0)]));
  const most = Math.max(-1, ...running.map(({ deaths }) => deaths));
  // The cause can miss an early death, if it was being moved away from a member that already hung.
  const least = most < DELAY_AFTER_DEATHS ? Math.min(most, 1) : most;
  const changes = new Map<string, CrashRecord | null>();
  for (const each of all) if (each.deaths > 0 && each.deaths <= most && !isCulprit(each)) changes.set(each.name, null);
  // The one that started last is the most likely cause, so it goes first, while the others still wait.
  const suspects = running.filter(({ deaths }) => deaths >= least).sort((one, other) => other.position - one.position);
  for (const [position, { name }] of suspects.entries())
    changes.set(name, recordOf(most + 1, suspects.length, position));
  return changes;
}

/**
 * Whether a suspect must stay with its member. Moving it away from one that may already hang would hide it from
 * `blame`.
 */
export const isPinned = (record: CrashRecord | null): boolean =>
  record !== null && record.deaths > 1 && record.delayMs === 0;

function recordOf(deaths: number, suspects: number, position: number): CrashRecord {
  const record = { deaths, suspects, position, delayMs: 0 };
  const round = deaths - DELAY_AFTER_DEATHS;
  if (round < 0) return record;
  if (suspects === 1)
    return {
      ...record,
      delayMs: Math.min(MAX_CULPRIT_DELAY_MS, FIRST_CULPRIT_DELAY_MS * CULPRIT_DELAY_FACTOR ** round),
    };
  const turns = Math.min(MAX_TURNS, suspects);
  const turnMs = Math.min(MAX_ROUND_MS, FIRST_ROUND_MS * 2 ** round) / turns;
  return { ...record, delayMs: Math.round(Math.floor((position * turns) / suspects) * turnMs) };
}
