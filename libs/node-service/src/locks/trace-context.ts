import { MAX_BLOCKERS, type Blocker } from '@latchkey/contracts';
import { valueOfHold, type LeaseId, type StateReader } from '@latchkey/state-machine';
import { lastInstanceOf } from '../instances/wire-instance.js';

/** `lockValue` writes it last, so it is found without parsing the owner. An owner's own text cannot end a value like this. */
const TRACEPARENT_AT_END = /,"traceparent":"(00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2})"}$/;
const END_BYTES = 73;

type Reader = Pick<StateReader, 'lockHistory' | 'queue' | 'instances'>;
type Found = { readonly leaseId: LeaseId; readonly fencingToken: number; readonly value: () => Uint8Array };

export function blockerOf(reader: Reader, { leaseId, fencingToken, value }: Found): Blocker {
  const end = Buffer.from(value().subarray(-END_BYTES)).toString('latin1');
  const traceparent = TRACEPARENT_AT_END.exec(end)?.[1] ?? null;
  return { lease: leaseId, fencingToken, instance: lastInstanceOf(reader, leaseId), traceparent };
}

/**
 * The last holders that a queue entry has waited for, oldest first. They follow from the replicated history, so any node knows
 * them after a failover, and a waiter in front that gave up is not among them.
 * @param fencingToken of the entry, which is also the revision at which it began to wait
 */
export function blockersOf(
  reader: Reader,
  names: readonly string[],
  fencingToken: number,
  isWaiting: boolean,
): Blocker[] {
  const found = new Map<number, Found>();
  for (const name of names) {
    for (const hold of reader.lockHistory.holds(name)) {
      if (hold.fencingToken >= fencingToken || hold.untilRevision <= fencingToken) continue;
      const { entryId, fencingToken: token } = hold;
      found.set(token, { leaseId: entryId.leaseId, fencingToken: token, value: () => valueOfHold(hold) });
    }
    for (const { holding, leaseId, record } of isWaiting ? reader.queue('locks', name, MAX_BLOCKERS) : []) {
      const token = record.createRevision;
      if (holding && token < fencingToken)
        found.set(token, { leaseId, fencingToken: token, value: () => record.value });
    }
  }
  const inOrder = [...found.values()].sort((one, other) => one.fencingToken - other.fencingToken);
  return inOrder.slice(-MAX_BLOCKERS).map((each) => blockerOf(reader, each));
}
