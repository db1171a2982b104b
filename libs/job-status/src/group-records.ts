import { PartitionKeys, partitionNames, type MemberRecord } from '@latchkey/contracts';
import { inSteps, type Pause } from './in-steps.js';
import { despiteCompaction, jsonIn, listOf, readAll, readHolders } from './key-reader.js';
import type { Holder, KeyRecord, RangeReader } from './key-reader.js';

const MAX_COUNT = 10_000;

export type Member = Partial<MemberRecord> & { readonly id: string; readonly assigned: readonly string[] };

/** A group's keys and locks at one revision, without its checkpoints. */
export type GroupRecords = {
  readonly keys: PartitionKeys;
  readonly stored: ReadonlyMap<string, KeyRecord>;
  readonly names: ReadonlySet<string>;
  /** By id, oldest first. */
  readonly members: ReadonlyMap<string, Member>;
  readonly coordinator: string | null;
  /** By the name of the partition. */
  readonly assignees: ReadonlyMap<string, string>;
  /** By the name of the lock. */
  readonly holders: ReadonlyMap<string, Holder>;
};

/** Null if no member has ever joined the group. */
export const readGroupRecords: typeof readOnce = (read, group, pause) =>
  despiteCompaction(() => readOnce(read, group, pause));

async function readOnce(read: RangeReader, group: string, pause?: Pause): Promise<GroupRecords | null> {
  const keys = new PartitionKeys(group);
  const { records, revision } = await readAll(read, { from: keys.prefix, to: keys.state });
  const stored = new Map<string, KeyRecord>();
  await inSteps(records, pause, (record) => stored.set(record.key, record));
  if (!stored.has(keys.count)) return null;
  const members = new Map<string, Member>();
  const assignees = new Map<string, string>();
  const joined = records.filter(({ key }) => key.startsWith(keys.members));
  for (const record of joined.sort((one, other) => one.createRevision - other.createRevision)) {
    const id = record.key.slice(keys.members.length);
    const assigned = listOf(jsonIn<string[]>(stored.get(keys.assigned + id)) ?? []).map(String);
    members.set(id, { ...jsonIn<MemberRecord>(record), id, assigned });
    await inSteps(assigned, pause, (name) => assignees.set(name, id));
  }
  const set = jsonIn<{ names: string[]; count: number }>(stored.get(keys.names));
  const listed = [...listOf(set?.names), ...partitionNames({ count: Math.min(set?.count ?? 0, MAX_COUNT) })];
  const names = new Set<string>();
  await inSteps(listed, pause, (name: unknown) => names.add(String(name)));
  const holders = await readHolders(read, keys.coordinatorLock, revision, pause);
  const coordinator = holders.get(keys.coordinatorLock)?.lease ?? null;
  return { keys, stored, names, members, coordinator, assignees, holders };
}
