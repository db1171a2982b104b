import {
  describeCrashes,
  PartitionKeys,
  partitionNames,
  type CrashRecord,
  type InstanceInfo,
  type MemberRecord,
  type RefreshedRecord,
} from '@latchkey/contracts';
import { jsonIn, listOf, rangeOf, readAll, readHolders, type KeyRecord, type RangeReader } from './key-reader.js';

const MAX_GROUPS = 1_000;
const MAX_COUNT = 10_000;
const SCAN_PAGE_SIZE = 100;
/** The most urgent first. */
const STATES = ['stuck', 'failing', 'unassigned', 'delayed', 'moving', 'running'] as const;

export type MemberStatus = {
  /** The lease of its session. */
  readonly id: string;
  readonly instance: InstanceInfo | null;
  readonly state: 'joining' | 'settled' | 'leaving';
  readonly isCoordinator: boolean;
  /** How many partitions it holds. */
  readonly share: number;
};

export type PartitionStatus = {
  readonly name: string;
  readonly state: (typeof STATES)[number];
  /** The id of the member that holds its lock, and of the one that should. */
  readonly owner: string | null;
  readonly assignee: string | null;
  readonly fencingToken: number | null;
  readonly error: string | null;
};

export type GroupStatus = {
  readonly name: string;
  /** Oldest first. */
  readonly members: readonly MemberStatus[];
  readonly partitions: readonly PartitionStatus[];
  /** The states that occur. */
  readonly counts: Partial<Record<PartitionStatus['state'], number>>;
  /** What is wrong with the group as a whole. */
  readonly problems: readonly string[];
};

type Member = Partial<MemberRecord> & { readonly id: string; readonly assigned: readonly string[] };

type Trouble = Pick<PartitionStatus, 'state' | 'error'> & { readonly member: string };

/** Finds the groups under key prefixes, jumping over their checkpoints. @throws Error if there are too many */
export async function readGroups(read: RangeReader, prefixes: readonly string[]): Promise<readonly GroupStatus[]> {
  const names = new Set<string>();
  for (const { from: start, to } of prefixes.map(rangeOf)) {
    for (let from = start; from < to;) {
      const { records, more } = await read({ from, to, keysOnly: true, limit: SCAN_PAGE_SIZE });
      for (const [, name = '', rest] of records.map(({ key }) => key.split('/')))
        if (rest !== undefined) names.add(name);
      if (names.size > MAX_GROUPS) throw new Error(`there are more than ${MAX_GROUPS} partition groups; name one`);
      // "0" follows "/".
      from = more ? String(records.at(-1)?.key).replace(/^(partitions\/[^/]*)\/.*/s, (_, group) => `${group}0`) : to;
    }
  }
  const groups: GroupStatus[] = [];
  for (const name of names) groups.push(...[await readGroup(read, name)].filter((group) => group !== null));
  return groups;
}

/** Null if no member has ever joined it. */
export async function readGroup(read: RangeReader, name: string): Promise<GroupStatus | null> {
  const keys = new PartitionKeys(name);
  const { records, revision } = await readAll(read, { from: keys.prefix, to: keys.state });
  const stored = new Map(records.map((record) => [record.key, record]));
  if (!stored.has(keys.count)) return null;
  const holders = await readHolders(read, keys.coordinatorLock, revision);
  const members = membersOf(keys, stored);
  const assignees = new Map(members.flatMap(({ id, assigned }) => assigned.map((each) => [each, id])));
  const troubles = troublesOf(members, (partition) => jsonIn<CrashRecord>(stored.get(keys.crashesOf(partition))));
  const { names, count = 0 } = jsonIn<{ names: string[]; count: number }>(stored.get(keys.names)) ?? {};
  const listed = [...listOf(names), ...partitionNames({ count: Math.min(count, MAX_COUNT) })].map(String);
  // A name that was removed can still be stuck.
  const partitions = [...new Set([...listed, ...troubles.keys()])].map((partition): PartitionStatus => {
    const { lease: owner = null, fencingToken = null } = holders.get(keys.lockOf(partition)) ?? {};
    const assignee = assignees.get(partition) ?? null;
    const state = owner !== assignee ? 'moving' : owner === null ? 'unassigned' : 'running';
    const reported = troubles.get(partition) ?? [];
    // A handler can stay stuck after its lock has gone to another member, whose state then counts.
    const trouble = reported.find(({ member }) => owner === null || member === owner);
    const error = (trouble ?? reported[0])?.error ?? null;
    return { name: partition, state: trouble?.state ?? state, owner, assignee, fencingToken, error };
  });
  partitions.sort((one, other) => STATES.indexOf(one.state) - STATES.indexOf(other.state));
  const counts: GroupStatus['counts'] = {};
  for (const { state } of partitions) counts[state] = (counts[state] ?? 0) + 1;
  const coordinator = holders.get(keys.coordinatorLock)?.lease;
  const namesError = jsonIn<RefreshedRecord>(stored.get(keys.refreshed))?.error;
  const problems = [
    members.length === 0 && 'no replica is a member, so nothing runs',
    members.some(({ leaving }) => !leaving) && coordinator === undefined && 'no member coordinates, so nothing moves',
    typeof namesError === 'string' && `names() failed, so the previous names stay: ${namesError}`,
    ...members.map(({ id, refusal }) => typeof refusal === 'string' && `the cluster refuses member ${id}: ${refusal}`),
  ].filter((problem) => problem !== false);
  const describe = ({ id, instance = null, leaving, settled }: Member): MemberStatus => ({
    id,
    instance,
    state: leaving ? 'leaving' : settled ? 'settled' : 'joining',
    isCoordinator: id === coordinator,
    share: partitions.filter(({ owner }) => owner === id).length,
  });
  return { name, members: members.map(describe), partitions, counts, problems };
}

function membersOf(keys: PartitionKeys, stored: ReadonlyMap<string, KeyRecord>): readonly Member[] {
  return [...stored.values()]
    .filter(({ key }) => key.startsWith(keys.members))
    .sort((one, other) => one.createRevision - other.createRevision)
    .map((record) => {
      const id = record.key.slice(keys.members.length);
      const assigned = listOf(jsonIn<string[]>(stored.get(keys.assigned + id)) ?? []).map(String);
      return { ...jsonIn<MemberRecord>(record), id, assigned };
    });
}

/** What the members report about each partition, the most urgent first. */
function troublesOf(
  members: readonly Member[],
  crashesOf: (name: string) => Partial<CrashRecord> | null,
): ReadonlyMap<string, readonly Trouble[]> {
  const troubles = new Map<string, readonly Trouble[]>();
  for (const state of ['stuck', 'failing', 'delayed'] as const)
    for (const member of members)
      for (const name of listOf(member[state])) {
        const { deaths, suspects = 1 } = crashesOf(name) ?? {};
        const error = {
          delayed: deaths === undefined ? 'its last owners died' : describeCrashes({ deaths, suspects }),
          failing: listOf(member.errors).find((each) => each.name === name)?.message ?? "see its owner's log",
          stuck: `the handler on member ${member.id} has not returned since its signal aborted`,
        }[state];
        troubles.set(name, [...(troubles.get(name) ?? []), { state, error, member: member.id }]);
      }
  return troubles;
}
