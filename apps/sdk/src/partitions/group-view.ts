import type { FailureRecord, MemberRecord, PartitionKeys, WireRecord } from '@latchkey/contracts';
import { jsonOf } from '../jobs/records.js';
import type { Assignee, Assignment } from './assignment.js';
import { failureIn } from './failure-streak.js';

type ListedMember = Assignee & { readonly joinRevision: number };

/** A group's keys at one revision. */
export type GroupView = {
  readonly stored: ReadonlyMap<string, WireRecord>;
  /** Oldest first. */
  readonly members: readonly ListedMember[];
  /** The stored assignment of these members. */
  readonly previous: Assignment;
};

export function viewOf(keys: PartitionKeys, records: readonly WireRecord[]): GroupView {
  const stored = new Map(records.map((record) => [record.key, record]));
  const members = records
    .filter(({ key, lease }) => key === keys.members + lease)
    .sort((one, other) => one.createRevision - other.createRevision)
    .map((record): ListedMember => {
      const report = jsonOf<Partial<MemberRecord>>(record) ?? {};
      const { settled = false, leaving = false, stuck = [], probation } = report;
      const [max, limit] = [leaving ? 0 : (report.max ?? Infinity), probation?.limit];
      return { id: String(record.lease), settled, stuck, max, limit, joinRevision: record.createRevision };
    });
  return { stored, members, previous: new Map(members.map(({ id }) => [id, namesIn(stored.get(keys.assigned + id))])) };
}

export function failuresIn(
  keys: PartitionKeys,
  { stored }: GroupView,
  names: readonly string[],
): Map<string, FailureRecord> {
  const failures = new Map<string, FailureRecord>();
  for (const name of names) {
    const record = failureIn(stored.get(keys.failuresOf(name)));
    if (record !== null) failures.set(name, record);
  }
  return failures;
}

/** The names in a member's `assigned` key. */
export function namesIn(record: WireRecord | undefined): readonly string[] {
  const names = jsonOf<unknown>(record);
  return Array.isArray(names) ? names.filter((name) => typeof name === 'string') : [];
}
