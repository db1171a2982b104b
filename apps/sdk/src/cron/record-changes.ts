// What a replica writes when a run starts or ends, and when it brings a schedule. Pure, like the decision.
import { isSameSchedule, MAX_VALUE_BYTES } from '@latchkey/contracts';
import type { CronJobRecord, CronRunRecord } from '@latchkey/contracts';
import { hasSchedule, Ledger, MISSED_AFTER_MS, runOf, viewOf } from '@latchkey/job-status';
import type { JobView, KeyChange, KeyWrite, RunSlot } from '@latchkey/job-status';
import type { CronDefinition } from './cron-definition.js';
import type { Start } from './decision.js';
import { timeOf } from './missed-runs.js';

const MAX_FORMER_SCHEDULES = 8;
/** How many other fire times keep their checkpoints, so that a failed night can be rerun after the weekend. */
const MAX_OLD_CHECKPOINTS = 4;
const MAX_OWED_CHECKPOINTS = 30;
/**
 * Padding that reserves room for a run's outcome, because a cluster at its quota accepts only a value that does not
 * grow.
 */
const OUTCOME_PADDING = ' '.repeat(48);

export const checkpointKey = ({ keys }: JobView, fireTimeMs: number): string => keys.checkpoints + fireTimeMs;

/** Whether the run goes on from a checkpoint. A replica of 0.5 may have finished the fire time without deleting it. */
export function resumesCheckpoint(view: JobView, { fireTimeMs, reason }: Start): boolean {
  if (reason === 'due' || !view.records.has(checkpointKey(view, fireTimeMs))) return false;
  return new Ledger(view, () => false).runs.findLast((run) => run.fireTimeMs === fireTimeMs)?.outcome !== 'succeeded';
}

/** For the holder of the job's lock. */
export function startChange(view: JobView, start: Start, record: CronRunRecord): KeyChange {
  const { keys, records, releasedToken } = view;
  const { slot, fireTimeMs, reason } = start;
  const ledger = new Ledger(view, ({ fencingToken }) => fencingToken === releasedToken);
  for (const replaced of ledger.running) if (replaced === view[slot]) ledger.add({ kind: 'run', ...replaced });
  ledger.addStart(record, slot);
  const own = checkpointKey(view, fireTimeMs);
  const kept = ledger.summary.owed ? MAX_OWED_CHECKPOINTS : MAX_OLD_CHECKPOINTS;
  // A rerun has more room, so that it does not displace the night that is to be rerun next.
  const stale = [...records.values()]
    .filter(({ key }) => key.startsWith(keys.checkpoints) && key !== own)
    .sort((one, other) => other.modRevision - one.modRevision)
    .slice(start.request ? kept + MAX_OLD_CHECKPOINTS : kept)
    .map(({ key }) => key);
  if (records.has(own) && !resumesCheckpoint(view, start)) stale.push(own);
  const taken = reason === 'requested' ? [keys.request] : [];
  const writes = [
    ...(slot === 'run' ? [{ key: keys.claim, value: timeOf(fireTimeMs) }] : []),
    { key: keys[slot], value: JSON.stringify(record) + OUTCOME_PADDING },
    ...[...taken, ...stale].map((key) => ({ key, value: null })),
  ];
  // A request that has come since may be for this fire time, and would repeat it.
  return ledger.change([keys.claim, keys.run, keys.extra, keys.pause, keys.request], [...writes, ...ledger.writes]);
}

/** Null if the records know nothing of the run, as after the job's removal. */
export function endChange(view: JobView, slot: RunSlot, record: CronRunRecord): KeyChange | null {
  const { keys } = view;
  const { fencingToken, outcome, fireTimeMs } = record;
  const ledger = new Ledger(view, () => true);
  const isCurrent = view[slot]?.fencingToken === fencingToken;
  if (!isCurrent && !ledger.runs.some((each) => each.fencingToken === fencingToken)) return null;
  ledger.addRun(runOf(record, false), isCurrent ? slot : null);
  if (!isCurrent) return ledger.change([keys[slot]], ledger.writes);
  const own: KeyWrite[] = [{ key: keys[slot], value: JSON.stringify(record) }];
  if (outcome === 'succeeded') own.push({ key: checkpointKey(view, fireTimeMs), value: null });
  // Every reader finds a routine success in its slot, and the next start enters it.
  return ledger.change([keys[slot]], ledger.isRoutine ? own : [...own, ...ledger.writes]);
}

/** Makes these the job's schedules, and keeps the former ones, which a rollback may bring back. Null if they are. */
export function scheduleChange(view: JobView, { schedules, runsAll }: CronDefinition, nowMs: number): KeyChange | null {
  const { keys, records, known, claimMs } = view;
  // Replicas before 0.5 stored only the claim.
  const firstMs = !records.has(keys.job) && claimMs > -Infinity ? Math.min(claimMs, nowMs) : nowMs;
  const current = schedules.map((own): JobView['known'][number] => {
    const before = known.find((each) => isSameSchedule(each, own));
    const { sinceMs = firstMs, untilMs = null } = before ?? {};
    const returned = untilMs !== null && !hasSchedule(view.schedules, own) && { returnedMs: nowMs };
    // If the job has run under the schedule that replaced this one, a rollback must not add a second run.
    const hasRunSince = claimMs > (untilMs ?? Infinity);
    return { ...before, ...own, sinceMs: hasRunSince ? nowMs : sinceMs, untilMs: null, ...returned };
  });
  const former = known
    .filter((each) => !hasSchedule(current, each))
    .map((each) => ({ ...each, untilMs: each.untilMs ?? nowMs }));
  const record = { schedules: [...current, ...former.slice(0, MAX_FORMER_SCHEDULES)] } satisfies CronJobRecord;
  while (record.schedules.length > current.length && Buffer.byteLength(JSON.stringify(record)) > MAX_VALUE_BYTES)
    record.schedules.pop();
  const value = JSON.stringify(record);
  // The option counts from its deploy, because older replicas may make the next runs.
  const isOptingIn = runsAll && typeof view.summary.owed?.sinceMs !== 'number';
  if (value === records.get(keys.job)?.value && !isOptingIn) return null;
  // The new record may no longer tell what the old schedules have missed.
  const ledger = new Ledger(view, () => true);
  if (isOptingIn) ledger.beginOwing();
  ledger.addUnstarted(nowMs - MISSED_AFTER_MS);
  return ledger.change([keys.job, keys.claim], [{ key: keys.job, value }, ...ledger.writes]);
}

/** The view that a read would give after these writes, if nothing else has changed. */
export function afterWrites(view: JobView, writes: readonly KeyWrite[], revision: number): JobView {
  const records = new Map(view.records);
  for (const { key, value } of writes) {
    const createRevision = records.get(key)?.createRevision ?? revision;
    if (value === null) records.delete(key);
    else records.set(key, { key, value, createRevision, modRevision: revision });
  }
  return viewOf(view.name, records.values(), revision);
}
