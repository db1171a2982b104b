import {
  isLockOfJob,
  type BrowsePage,
  type HoldSummary,
  type QueueDetail,
  type QueueEntrySummary,
  type QueueSummary,
  type WireQueueSpace,
} from '@latchkey/contracts';
import { oneStep, schedulerOf } from '@latchkey/scheduler';
import { leaseId, type QueueEntryInfo } from '@latchkey/state-machine';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import type { LockView } from '../../locks/lock-view.js';
import { queueNames } from '../../kv/pages.js';
import type { ProblemFinder } from '../problems/problem-finder.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import type { ElectionTerms } from './election-terms.js';
import { matcherOf, pageOf, previewOf, scan, sorted, type ListingContext, type PageRequest } from './listing.js';

const MAX_DETAIL_ENTRIES = 100;
const COORDINATOR_OF_LOCK = /^partitions\/[^/]+(?=\/[^/]+$)/;

export type QueuePageRequest = PageRequest & { readonly isGrouped?: boolean; readonly hasProblemsFirst?: boolean };
export type QueueContext = ListingContext & {
  readonly locks: LockView;
  readonly terms: ElectionTerms;
  readonly problems: Pick<ProblemFinder, 'hasLock'>;
};

/** Lists a page of queues: the longest first, and the rest in name order. With `hasProblemsFirst`, the locks of jobs count as short. */
export async function listQueues(
  context: QueueContext,
  space: WireQueueSpace,
  page: QueuePageRequest,
): Promise<BrowsePage<QueueSummary>> {
  const { reader, clock, viewer, problems } = context;
  const matches = matcherOf(page.search);
  const stuck: string[] = [];
  const busy: { name: string; length: number }[] = [];
  const quiet: string[] = [];
  const partitionCounts = new Map<string, number>();
  const isListed = (name: string): boolean => matches(name) && viewer.mayQueue('read', space, name);
  await scan(clock, queueNames(reader, space, ''), (name) => {
    if (!isListed(name)) return;
    const group = page.isGrouped === true ? COORDINATOR_OF_LOCK.exec(name)?.[0] : undefined;
    if (group !== undefined && isListed(group) && reader.queueLength(space, group) > 0)
      return void partitionCounts.set(group, (partitionCounts.get(group) ?? 0) + 1);
    const length = reader.queueLength(space, name);
    if (page.hasProblemsFirst === true && problems.hasLock(name)) stuck.push(name);
    else if (length > 1 && !(page.hasProblemsFirst === true && isLockOfJob(name))) busy.push({ name, length });
    else quiet.push(name);
  });
  const names = (await sorted(clock, busy, (a, b) => b.length - a.length)).map(({ name }) => name);
  return pageOf(clock, stuck.concat(names, quiet), page, (name) => {
    const partitionCount = partitionCounts.get(name);
    return { ...summarize(context, space, name, 1), ...(partitionCount !== undefined && { partitionCount }) };
  });
}

export async function describeQueue(context: QueueContext, space: WireQueueSpace, name: string): Promise<QueueDetail> {
  const bytes = bytesOfText(name);
  return {
    ...(await schedulerOf(context.clock).share(oneStep(() => summarize(context, space, bytes, MAX_DETAIL_ENTRIES)))),
    nowMs: Math.round(context.clock.wallTimeMs()),
    history: space === 'locks' ? await finishedHolds(context.locks, name) : finishedTerms(context, bytes),
    canRelease: context.viewer.mayQueue('release', space, bytes),
  };
}

function summarize(
  { reader, locks, viewer }: QueueContext,
  space: WireQueueSpace,
  name: string,
  maxEntries: number,
): QueueSummary {
  const describe = (entry: QueueEntryInfo): QueueEntrySummary => {
    const {
      lease,
      owner,
      mode,
      weight = 1,
      fencingToken,
      sinceMs,
      delayed = false,
      ttlMs,
      holdId,
    } = locks.holder(space, name, entry);
    const identity = viewer.identityOf(holdId === undefined ? entry.leaseId : leaseId(holdId));
    const instance = lastInstanceOf(reader, entry.leaseId);
    return {
      lease,
      instance,
      owner: ownerText(owner),
      identity,
      mode,
      weight,
      fencingToken,
      elapsedMs: sinceMs,
      delayed,
      ...(ttlMs !== undefined && { ttlMs }),
      ...(holdId !== undefined && { holdId }),
    };
  };
  const entries = reader.queue(space, name);
  const holders = entries.filter(({ holding }) => holding);
  const waiters = entries.filter(({ holding }) => !holding);
  return {
    name: textOfBytes(name),
    holderCount: holders.length,
    waiterCount: waiters.length,
    holders: holders.slice(0, maxEntries).map(describe),
    waiters: waiters.slice(0, maxEntries).map(describe),
  };
}

async function finishedHolds(locks: LockView, name: string): Promise<HoldSummary[]> {
  return (await locks.history(name)).holds.flatMap(
    ({ lease, instance = null, owner, fencingToken, acquiredAtMs, endedAtMs, endReason, ttlMs }) =>
      endedAtMs === null || endReason === null
        ? []
        : {
            lease,
            instance,
            owner: ownerText(owner),
            fencingToken,
            acquiredAtMs,
            endedAtMs,
            endReason,
            ...(ttlMs !== undefined && { ttlMs }),
          },
  );
}

const finishedTerms = ({ terms, reader }: QueueContext, name: string): HoldSummary[] =>
  terms.finished(name).map((term) => ({ ...term, instance: lastInstanceOf(reader, leaseId(term.lease)) }));

function ownerText(owner: unknown): string | null {
  if (owner === null) return null;
  return previewOf(owner instanceof Uint8Array ? owner : Buffer.from(JSON.stringify(owner)));
}
