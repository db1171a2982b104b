// A move edits the assignment itself, on which the coordinator builds. So there is no request that could be obeyed later.
import {
  shellWord,
  type FailureRecord,
  type MoveRecord,
  type PartitionKeys,
  type Requester,
} from '@latchkey/contracts';
import { ControlError, requesterOf, type ControlOptions, type ControlStore, type KeyWrite } from './control-store.js';
import { readGroupRecords, type GroupRecords, type Member } from './group-records.js';
import { jsonIn, listOf, readHolders, type Holder } from './key-reader.js';

const DEFAULT_TIMEOUT_MS = 30_000;
const POLL_MS = 100;
const MAX_ATTEMPTS = 20;

export type MoveOptions = ControlOptions & {
  /** How long to wait for the new owner, before the move is withdrawn. Default 30,000. */
  readonly timeoutMs?: number | undefined;
};

/** `from` and `to` are the ids of members, and the token is that of the new owner. */
export type MoveResult = MoveRecord & { readonly fencingToken: number };

type Subject = { readonly store: ControlStore; readonly group: string; readonly name: string; readonly label: string };
type Move = { readonly keys: PartitionKeys; readonly record: MoveRecord; readonly replaced: string | null };

/**
 * Hands a partition to the least loaded other member, and resolves when that holds its lock.
 * @throws ControlError NOT_FOUND; CONFLICT if no member can take it, or none did in time
 */
export async function movePartition(
  store: ControlStore,
  group: string,
  name: string,
  options: MoveOptions = {},
): Promise<MoveResult> {
  const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  if (typeof timeoutMs !== 'number' || !(timeoutMs > 0))
    throw new ControlError('INVALID_ARGUMENT', 'timeoutMs must be a number above 0');
  const requester = requesterOf(store, options);
  const subject = { store, group, name, label: `partition ${JSON.stringify(name)} of ${group}` };
  const move = await untilCommitted(subject, (records) => begin(subject, records, requester));
  let outcome: Holder | string;
  try {
    outcome =
      (await newOwner(subject, move, timeoutMs)) ??
      (await untilCommitted(subject, (records) => withdraw(subject, records, move)));
  } catch (error) {
    throw new ControlError(
      'OUTCOME_UNKNOWN',
      `${subject.label} was assigned to member ${move.record.to}, and may still move: ${String(error)}`,
    );
  }
  if (typeof outcome !== 'string') return { ...move.record, to: outcome.lease, fencingToken: outcome.fencingToken };
  throw new ControlError(
    'CONFLICT',
    `${subject.label} did not move within ${timeoutMs / 1_000} s, so the move is withdrawn: ${outcome}`,
  );
}

/** Repeats an attempt, which returns null if the keys have changed since they were read. */
async function untilCommitted<Result>(
  { store, group }: Subject,
  attempt: (records: GroupRecords) => Promise<Result | null>,
): Promise<Result> {
  for (let count = 0; count < MAX_ATTEMPTS; count += 1) {
    const records = await readGroupRecords(store.read, group);
    if (records === null) throw new ControlError('NOT_FOUND', `there is no partition group ${group}`);
    const result = await attempt(records);
    if (result !== null) return result;
    await store.sleep(POLL_MS);
  }
  throw new ControlError('CONFLICT', `the assignment of ${group} keeps changing; try again`);
}

async function begin(subject: Subject, records: GroupRecords, requester: Requester): Promise<Move | null> {
  const { name } = subject;
  const { keys, stored } = records;
  const failure = jsonIn<FailureRecord>(stored.get(keys.failuresOf(name)));
  const failedOn = listOf(failure?.failedOn);
  const [from, to] = chooseMembers(subject, records, failedOn);
  const record: MoveRecord = { from: from.id, to: to.id, ...requester };
  const writes = [...reassignment(keys, name, [from, to]), { key: keys.moveOf(name), value: JSON.stringify(record) }];
  // The coordinator takes a partition from the member that last passed it on.
  if (failedOn.at(-1) === to.id) {
    const value = JSON.stringify({ ...failure, failedOn: [...failedOn.filter((id) => id !== from.id), from.id] });
    writes.push({ key: keys.failuresOf(name), value });
  }
  const replaced = stored.get(keys.moveOf(name))?.value ?? null;
  return (await commit(subject, records, writes)) ? { keys, record, replaced } : null;
}

function chooseMembers(
  { group, name, label }: Subject,
  records: GroupRecords,
  failedOn: readonly string[],
): readonly [Member, Member] {
  const { keys, members } = records;
  const refusal = (reason: string): ControlError => new ControlError('CONFLICT', `${label} cannot move: ${reason}`);
  if (!records.names.has(name))
    throw new ControlError('NOT_FOUND', `${group} has no partition ${JSON.stringify(name)}`);
  if (members.size === 0) throw refusal('no replica is a member');
  if (!members.has(records.coordinator ?? '')) throw refusal('no member coordinates');
  const owner = records.holders.get(keys.lockOf(name))?.lease;
  const isStuck = (member: Member | undefined): boolean => listOf(member?.stuck).includes(name);
  if (isStuck(members.get(owner ?? '')))
    throw refusal(`its handler on member ${owner} is stuck. ${unlockAdvice(keys, name)}`);
  const from = members.get(records.assignees.get(name) ?? '');
  if (from === undefined) throw refusal('it is unassigned; if every member is at its max, add a replica or raise max');
  if (owner !== undefined && owner !== from.id)
    throw refusal(`it is already moving from ${owner} to member ${from.id}`);
  const others = [...members.values()].filter((member) => member !== from && !member.leaving);
  if (others.length === 0) throw refusal('the group has no other member');
  const roomy = others.filter(({ assigned, max }) => assigned.length < (max ?? Infinity));
  if (roomy.length === 0) throw refusal('every other member is at its max');
  const doubtOf = ({ id, probation, stuck, refusal: refused }: Member): number =>
    Number(Boolean(probation ?? refused) || listOf(stuck).length > 0 || failedOn.includes(id));
  const [to] = roomy
    .filter((member) => !isStuck(member))
    .sort((one, other) => doubtOf(one) - doubtOf(other) || one.assigned.length - other.assigned.length);
  if (to === undefined) throw refusal('an earlier handler for it is stuck on every other member that has room');
  return [from, to];
}

async function newOwner({ store, name }: Subject, { keys, record }: Move, timeoutMs: number): Promise<Holder | null> {
  const lock = keys.lockOf(name);
  // The pauses are counted too, because the clock may be set back, or stand still in a test.
  for (let waitedMs = 0; Math.max(waitedMs, store.nowMs() - record.atMs) < timeoutMs; waitedMs += POLL_MS) {
    await store.sleep(POLL_MS);
    const holder = (await readHolders(store.read, lock)).get(lock);
    if (holder?.lease === record.to) return holder;
  }
  return null;
}

/** Returns why the partition has not moved, or its new owner if it has after all. */
async function withdraw(
  subject: Subject,
  records: GroupRecords,
  { keys, record, replaced }: Move,
): Promise<Holder | string | null> {
  const { name } = subject;
  const { members, stored } = records;
  const holder = records.holders.get(keys.lockOf(name));
  if (holder !== undefined && holder.lease !== record.from && members.has(holder.lease)) return holder;
  if (stored.get(keys.moveOf(name))?.value === JSON.stringify(record)) {
    const [from, to] = [members.get(record.from), members.get(record.to)];
    const back = from && to?.assigned.includes(name) ? reassignment(keys, name, [to, from]) : [];
    if (!(await commit(subject, records, [...back, { key: keys.moveOf(name), value: replaced }]))) return null;
  }
  return holder?.lease === record.from && members.has(record.to)
    ? `its handler on member ${record.from} was told to stop, and has not returned. ${unlockAdvice(keys, name)}`
    : `member ${record.to} did not take it`;
}

const unlockAdvice = (keys: PartitionKeys, name: string): string =>
  `A stuck partition passes on when its handler returns, or after: latchkey unlock ${shellWord(keys.lockOf(name))}`;

const reassignment = (keys: PartitionKeys, name: string, [from, to]: readonly [Member, Member]): KeyWrite[] => [
  { key: keys.assigned + from.id, value: JSON.stringify(from.assigned.filter((each) => each !== name)) },
  { key: keys.assigned + to.id, value: JSON.stringify([name, ...to.assigned]) },
];

async function commit({ store }: Subject, { stored }: GroupRecords, writes: readonly KeyWrite[]): Promise<boolean> {
  const ifRevisions = Object.fromEntries(writes.map(({ key }) => [key, stored.get(key)?.modRevision ?? 0]));
  return (await store.commit({ ifRevisions, writes })) !== null;
}
