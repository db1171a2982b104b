import type { Steps } from '@latchkey/scheduler/steps';
import { committed, type ApplyContext } from './apply-context.js';
import type { DeleteOperation, PutOperation, RangeOperation } from '../commands.js';
import { isSingleKey } from '../mvcc/key-range.js';
import { key, type Key } from '../ids.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import type { DeleteOutcome, PutOutcome, RangeOutcome, Refusal } from '../outcomes.js';
import { ReadBudget } from './read-budget.js';
import { refusal } from '../refusal.js';
import { leaseAfterPut, refuseDelete, refusePut } from './write-guards.js';
import { isOverQuota, lacksRoomFor } from '../cluster/quota.js';
import { Unfinished, type Work } from './steps.js';

/** A range deletion fetches this many keys at a time, so that it never builds a list of the whole range. */
const KEYS_PER_PAGE = 256;

/** A put as a transaction of its own. */
export function executePut(context: ApplyContext, operation: PutOperation): Work<PutOutcome | Refusal> {
  const refused = refusePut(context.state, operation);
  if (refused !== null) return refused;
  if (isOverQuota(context.state) && lacksRoomFor(context, [operation])) return refusal('QUOTA_EXCEEDED');
  return committed(context, put(context, operation));
}

/** A deletion as a transaction of its own. */
export function executeDelete(context: ApplyContext, operation: DeleteOperation): Work<DeleteOutcome | Refusal> {
  const refused = refuseDelete(context.state, operation);
  if (refused !== null) return refused;
  const budget = operation.wantPrevious ? new ReadBudget(context.state.keySpace) : null;
  budget?.add(operation);
  if (budget?.isExceeded === true) return refusal('TOO_LARGE');
  const work = deleteRange(context, operation);
  return work instanceof Unfinished ? work.map((outcome) => committed(context, outcome)) : committed(context, work);
}

/** Writes the key without any checks. The caller runs the guards first and commits afterwards. */
export function put({ state, proposedAtMs }: ApplyContext, operation: PutOperation): PutOutcome {
  const { keySpace } = state;
  const current = operation.keepValue || operation.keepLease ? keySpace.get(operation.key) : null;
  const content = operation.keepValue && current !== null ? current.content : operation.value;
  const previous = keySpace.put(operation.key, { content, leaseId: leaseAfterPut(operation, current) }, proposedAtMs);
  return { type: 'put', revision: keySpace.pendingRevision, previous: operation.wantPrevious ? previous : null };
}

/** Deletes the keys without any checks. The caller runs the guards first and commits afterwards. */
export function deleteRange(context: ApplyContext, operation: DeleteOperation): Work<DeleteOutcome> {
  const { range, wantPrevious } = operation;
  if (!isSingleKey(range) || range.start === '') return new Unfinished(deleteKeys(context, operation));
  const { keySpace } = context.state;
  const deleted = keySpace.delete(key(range.start), context.proposedAtMs);
  const previous = wantPrevious && deleted !== null ? [deleted] : [];
  return { type: 'deleted', revision: keySpace.pendingRevision, deletedCount: deleted === null ? 0 : 1, previous };
}

function* deleteKeys({ state, proposedAtMs, pace }: ApplyContext, operation: DeleteOperation): Steps<DeleteOutcome> {
  const { keySpace } = state;
  const previous: KeyRecord[] = [];
  let deletedCount = 0;
  let page: readonly Key[];
  do {
    page = keySpace.liveKeys(operation.range, KEYS_PER_PAGE);
    deletedCount += page.length;
    for (const each of page) {
      const deleted = keySpace.delete(each, proposedAtMs);
      if (operation.wantPrevious && deleted !== null) previous.push(deleted);
      if (pace.isDue()) yield;
    }
  } while (page.length === KEYS_PER_PAGE);
  return { type: 'deleted', revision: keySpace.pendingRevision, deletedCount, previous };
}

export function readRange({ state }: ApplyContext, operation: RangeOperation): RangeOutcome {
  return { type: 'range', revision: state.keySpace.pendingRevision, ...state.keySpace.rangeNow(operation) };
}
