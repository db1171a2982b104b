import { describeCrashes, STALLED_LABEL } from '@latchkey/contracts';
import type { CrashRecord, FailureRecord, InstanceInfo, MoveRecord, RefreshedRecord } from '@latchkey/contracts';
import { instanceText } from '@latchkey/text';
import { readGroupRecords, type GroupRecords, type Member } from './group-records.js';
import { inSteps, type Pause } from './in-steps.js';
import { jsonIn, listOf, rangeOf, type RangeReader } from './key-reader.js';

const MAX_GROUPS = 1_000;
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
  /** Partitions have failed on it, so it gets others only one at a time, as a trial. */
  readonly isOnProbation: boolean;
};

export type PartitionStatus = {
  readonly name: string;
  readonly state: (typeof STATES)[number];
  /** The id of the member that holds its lock, and of the one that should. */
  readonly owner: string | null;
  readonly assignee: string | null;
  readonly fencingToken: number | null;
  readonly error: string | null;
  /** The operator's move that brought it to its assignee. */
  readonly moved: MoveRecord | null;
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
  /** It has a problem, or a partition that has an error, is unassigned, or is locked by a client that is no member. */
  readonly needsAttention: boolean;
};

/** What affects a group, but is not in its keys. */
export type GroupOptions = {
  readonly isOverQuota?: boolean;
  /** The cluster's instances. Those without `STALLED_LABEL` may be left out. */
  readonly instances?: readonly (InstanceInfo & { readonly lease: string })[];
  /** Awaited between short steps of the work, so that a node can serve requests meanwhile. */
  readonly pause?: Pause;
};

type Trouble = { readonly state: 'stuck' | 'failing' | 'delayed'; readonly member: Member };

/** Finds the groups under key prefixes, jumping over their checkpoints. @throws Error if there are too many */
export async function readGroups(
  read: RangeReader,
  prefixes: readonly string[],
  options: GroupOptions = {},
): Promise<readonly GroupStatus[]> {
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
  for (const name of names) groups.push(...[await readGroup(read, name, options)].filter((group) => group !== null));
  return groups;
}

/** Null if no member has ever joined it. */
export async function readGroup(
  read: RangeReader,
  name: string,
  options: GroupOptions = {},
): Promise<GroupStatus | null> {
  const group = await readGroupRecords(read, name, options.pause);
  if (group === null) return null;
  const troubles = await troublesOf(group, options.pause);
  const byState = new Map<PartitionStatus['state'], PartitionStatus[]>(STATES.map((state) => [state, []]));
  const shares = new Map<string | null, number>();
  let isTroubled = false;
  const add = (each: string): void => {
    const partition = partitionStatus(group, each, troubles.get(each) ?? []);
    const { state, owner, error } = partition;
    byState.get(state)?.push(partition);
    shares.set(owner, (shares.get(owner) ?? 0) + 1);
    isTroubled ||= error !== null || state === 'unassigned' || (owner !== null && !group.members.has(owner));
  };
  await inSteps(group.names, options.pause, add);
  // A name that was removed can still be stuck.
  await inSteps(troubles.keys(), options.pause, (each) => group.names.has(each) || add(each));
  const members = [...group.members.values()].map(
    ({ id, instance = null, leaving, settled, probation }): MemberStatus => ({
      id,
      instance,
      state: leaving ? 'leaving' : settled || probation ? 'settled' : 'joining',
      isCoordinator: id === group.coordinator,
      share: shares.get(id) ?? 0,
      isOnProbation: Boolean(probation),
    }),
  );
  const counts: GroupStatus['counts'] = {};
  for (const [state, { length }] of byState) if (length > 0) counts[state] = length;
  const problems = problemsOf(group, options);
  const partitions = [...byState.values()].flat();
  return { name, members, partitions, counts, problems, needsAttention: isTroubled || problems.length > 0 };
}

/** What the members report about each partition, the most urgent first. */
async function troublesOf({ members }: GroupRecords, pause?: Pause): Promise<ReadonlyMap<string, readonly Trouble[]>> {
  const troubles = new Map<string, readonly Trouble[]>();
  for (const state of ['stuck', 'failing', 'delayed'] as const)
    for (const member of members.values())
      await inSteps(listOf(member[state]).map(String), pause, (name) =>
        troubles.set(name, [...(troubles.get(name) ?? []), { state, member }]),
      );
  return troubles;
}

function partitionStatus(group: GroupRecords, name: string, reported: readonly Trouble[]): PartitionStatus {
  const { keys, stored } = group;
  const { lease: owner = null, fencingToken = null } = group.holders.get(keys.lockOf(name)) ?? {};
  const assignee = group.assignees.get(name) ?? null;
  // Unlike a member's report, the record lasts through a hand-over.
  const failure = jsonIn<FailureRecord>(stored.get(keys.failuresOf(name)))?.error ?? null;
  // A handler can stay stuck after its lock has gone to another member, whose state then counts.
  const trouble = reported.find(({ member }) => owner === null || member.id === owner);
  const placed = owner !== assignee ? 'moving' : owner === null ? 'unassigned' : 'running';
  const state = trouble?.state ?? (failure === null || placed === 'unassigned' ? placed : 'failing');
  const shown = trouble ?? reported[0];
  const error = shown === undefined ? failure : (errorOf(group, name, shown) ?? failure ?? "see its owner's log");
  const move = jsonIn<MoveRecord>(stored.get(keys.moveOf(name)));
  // A record that names the assignee was written whole by `movePartition`.
  const moved = assignee !== null && move?.to === assignee ? (move as MoveRecord) : null;
  return { name, state, owner, assignee, fencingToken, error, moved };
}

function errorOf({ keys, stored }: GroupRecords, name: string, { state, member }: Trouble): string | undefined {
  if (state === 'stuck') return `the handler on member ${member.id} has not returned since its signal aborted`;
  if (state === 'failing') return listOf(member.errors).find((each) => each?.name === name)?.message;
  const { deaths, suspects = 1, isUnproven = false } = jsonIn<CrashRecord>(stored.get(keys.crashesOf(name))) ?? {};
  return deaths === undefined ? 'its last owners died' : describeCrashes({ deaths, suspects, isUnproven });
}

function problemsOf(group: GroupRecords, options: GroupOptions): readonly string[] {
  const members = [...group.members.values()];
  const namesError = jsonIn<RefreshedRecord>(group.stored.get(group.keys.refreshed))?.error;
  const fullest = Math.max(0, ...members.map(({ assigned }) => assigned.length));
  const isShunned = ({ probation, assigned, max, leaving }: Member): boolean =>
    Boolean(probation) && !leaving && assigned.length < Math.min(fullest - 1, max ?? Infinity);
  return [
    members.length === 0 && 'no replica is a member, so nothing runs',
    members.some(({ leaving }) => !leaving) && group.coordinator === null && 'no member coordinates, so nothing moves',
    typeof namesError === 'string' && `names() failed, so the previous names stay: ${namesError}`,
    ...members.map(({ id, refusal }) => typeof refusal === 'string' && `the cluster refuses member ${id}: ${refusal}`),
    ...members
      .filter(isShunned)
      .map(
        ({ id, probation }) =>
          `member ${id} has less than its share, because partitions failed on it: ${probation?.error}`,
      ),
    ...clusterProblemsOf(new Set(group.members.keys()), options),
  ].filter((problem) => problem !== false);
}

/** The problems that members cannot store themselves. */
export function clusterProblemsOf(
  members: ReadonlySet<string>,
  { isOverQuota = false, instances = [] }: GroupOptions,
): readonly string[] {
  return [
    isOverQuota && 'the cluster is over its quota, so jobs may not start and partitions may not move',
    ...instances
      .filter(({ lease, labels }) => members.has(lease) && STALLED_LABEL in labels)
      .map(
        ({ name, host, pid, labels }) =>
          `the main thread of ${instanceText({ name, host, pid })} has been blocked since ${labels[STALLED_LABEL]}`,
      ),
  ].filter((problem) => problem !== false);
}
