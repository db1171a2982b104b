import { MAX_BLOCKERS, type WireBlocker } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { valueOfHold, type LeaseId, type QueueEntryInfo, type StateReader } from '@latchkey/state-machine';
import { lastInstanceOf } from '../wire/wire-instance.js';

/**
 * Matches the trace context, which `lockValue` writes last so that it is found without parsing the owner. An owner's
 * own text cannot end a value like this.
 */
const TRACEPARENT_AT_END = /,"traceparent":"(00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2})"}$/;
const END_BYTES = 73;

type Parts = {
  readonly reader: Pick<StateReader, 'lockHistory' | 'queue' | 'queueEntry' | 'instances'>;
  readonly clock: Pick<Clock, 'wallTimeMs'>;
};
type Entry = Pick<QueueEntryInfo, 'leaseId' | 'record'>;
type Found = {
  readonly leaseId: LeaseId;
  readonly fencingToken: number;
  readonly value: () => Uint8Array;
  /** Both are `NOT_ENDED` while it holds. */
  readonly untilRevision: number;
  readonly untilMs: number;
};

const NOT_ENDED = Number.MAX_SAFE_INTEGER;

export const blockerOf = (parts: Parts, holder: Entry): WireBlocker => toWire(parts, currentHolder(holder));

/**
 * The last holders that a queue entry has waited for, in the order in which they released. They follow from the replicated history,
 * so any node knows them after a failover, and a waiter in front that gave up is not among them.
 * @param fencingToken of the entry, which is also the revision at which it began to wait
 */
export function blockersOf(
  parts: Parts,
  names: readonly string[],
  fencingToken: number,
  isWaiting: boolean,
): WireBlocker[] {
  const { reader } = parts;
  const found = new Map<number, Found>();
  for (const name of names) {
    for (const hold of reader.lockHistory.holds(name)) {
      if (hold.fencingToken >= fencingToken || hold.untilRevision <= fencingToken) continue;
      const { entryId, fencingToken: token, untilRevision, untilMs } = hold;
      const value = (): Uint8Array => valueOfHold(hold);
      found.set(token, { leaseId: entryId.leaseId, fencingToken: token, value, untilRevision, untilMs });
    }
    for (const entry of isWaiting ? reader.queue('locks', name, MAX_BLOCKERS) : []) {
      const token = entry.record.createRevision;
      if (entry.holding && token < fencingToken) found.set(token, currentHolder(entry));
    }
  }
  const inOrder = [...found.values()].sort(
    (one, other) => one.untilRevision - other.untilRevision || one.fencingToken - other.fencingToken,
  );
  return inOrder.slice(-MAX_BLOCKERS).map((each) => toWire(parts, each));
}

/** The holders in the way of a caller that waits inside its client, behind the lease's plain queue entry. That entry may be gone. */
export function blockersBehind(parts: Parts, name: string, lease: LeaseId): WireBlocker[] {
  const entry = parts.reader.queueEntry('locks', name, lease);
  const blockers = blockersOf(parts, [name], entry?.record.createRevision ?? NOT_ENDED, true);
  if (entry?.holding !== true) return blockers;
  return [...blockers, blockerOf(parts, { leaseId: lease, record: entry.record })].slice(-MAX_BLOCKERS);
}

function currentHolder({ leaseId, record }: Entry): Found {
  const value = (): Uint8Array => record.value;
  return { leaseId, fencingToken: record.createRevision, value, untilRevision: NOT_ENDED, untilMs: NOT_ENDED };
}

function toWire({ reader, clock }: Parts, { leaseId, fencingToken, value, untilMs }: Found): WireBlocker {
  const end = Buffer.from(value().subarray(-END_BYTES)).toString('latin1');
  const traceparent = TRACEPARENT_AT_END.exec(end)?.[1] ?? null;
  const endedAgoMs = Math.max(0, Math.round(clock.wallTimeMs() - untilMs));
  return { lease: leaseId, fencingToken, instance: lastInstanceOf(reader, leaseId), traceparent, endedAgoMs };
}
