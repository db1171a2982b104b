// The leader stamps every write with its time. These functions read such a stamp, and correct the job's clock by it.
import type { CronKeys } from '@latchkey/contracts';
import type { ClientCore } from '../client-core.js';
import { CorrectedClock, jobClockOf } from '../jobs/corrected-clock.js';
import { keyOfEntry } from '../jobs/records.js';
import { operation } from '../kv/operation.js';
import type { HeldEntry } from '../locks/held-entry.js';

/** Needs no lock, so the replica also plans by the right time. It never rejects, because `checkByEntry` guards each start. */
export async function checkByWrite(core: ClientCore, { clock: key }: CronKeys): Promise<void> {
  const clock = jobClockOf(core);
  if (!(clock instanceof CorrectedClock) || !clock.needsStamp) return;
  try {
    const sentMs = clock.monotonic.nowMs();
    const success = [operation.put(key, ''), { op: 'range', range: { key } } as const];
    const { responses } = await core.requests.call({ op: 'txn', compare: [], success, failure: [] });
    const [record] = responses.flatMap((response) => (response.op === 'range' ? response.records : []));
    if (record) clock.correct({ atMs: record.updatedAtMs, sentMs, doneMs: clock.monotonic.nowMs() });
    await core.requests.call({ op: 'txn', compare: [], success: [operation.delete(key)], failure: [] });
  } catch {
    // An outage, the quota, or a role without the job's records.
  }
}

/** By the entry in the queue of the job's lock, which every role can read. Resolves to false if it has read no stamp. */
export async function checkByEntry(
  core: ClientCore,
  entry: HeldEntry,
  wait: Readonly<Record<'sentMs' | 'doneMs', number>>,
): Promise<boolean> {
  const clock = jobClockOf(core);
  if (!(clock instanceof CorrectedClock)) return false;
  const [record] = (await core.requests.call({ op: 'range', range: { key: keyOfEntry(entry) } })).records;
  // Without the entry the lock is lost, and the claim will fail.
  if (record) clock.correct({ atMs: record.updatedAtMs, ...wait });
  return record !== undefined;
}
