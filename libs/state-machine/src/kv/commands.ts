import type { ApplyContext, ReplicatedState } from '../apply/apply-context.js';
import { executeDelete, executePut } from '../apply/operations.js';
import { executeTransaction } from '../apply/transaction.js';
import { ADMIN_ONLY, leaseNeed, readNeed, writeNeed, type Need } from '../auth/needs.js';
import { BASE_CLUSTER_VERSION } from '../migrations/behaviour-flags.js';
import type { CommandTable } from '../command-definition.js';
import type { CommandOf, DeleteOperation, Operation, PutOperation } from '../commands.js';
import { revision } from '../ids.js';
import { entryIdOfKey } from '../locks/queue-key.js';
import { isSingleKey, singleKey, type KeyRange } from '../mvcc/key-range.js';
import type { Outcome } from '../outcomes.js';
import {
  decodeDelete,
  decodePut,
  decodeTransaction,
  encodeDelete,
  encodePut,
  encodeTransaction,
  OPERATION_TAGS,
} from './operation-codec.js';

/** The estimated work of a put with `keepValue`. Its entry is small, but the existing value must still be hashed. */
const KEPT_VALUE_WORK = 100;

export const KV_COMMANDS: CommandTable<'put' | 'delete' | 'transaction' | 'compact'> = {
  put: {
    tag: OPERATION_TAGS.put,
    since: BASE_CLUSTER_VERSION,
    needs: needsOfPut,
    audit: null,
    encode: encodePut,
    decode: decodePut,
    execute: executePut,
    work: workOfPut,
  },
  delete: {
    tag: OPERATION_TAGS.delete,
    since: BASE_CLUSTER_VERSION,
    needs: needsOfOperation,
    audit: null,
    encode: encodeDelete,
    decode: decodeDelete,
    execute: executeDelete,
    work: workOfOperation,
  },
  transaction: {
    tag: OPERATION_TAGS.transaction,
    since: BASE_CLUSTER_VERSION,
    needs: needsOfOperation,
    audit: null,
    encode: encodeTransaction,
    decode: decodeTransaction,
    execute: executeTransaction,
    work: workOfOperation,
  },
  compact: {
    tag: 12,
    since: BASE_CLUSTER_VERSION,
    needs: () => ADMIN_ONLY,
    audit: (command) => ({ action: 'history.compact', target: String(command.revision), detail: '' }),
    encode: (sink, command) => sink.varint(command.revision),
    decode: (source) => ({ type: 'compact', revision: revision(source.varint()) }),
    execute: executeCompact,
    work: () => 1,
  },
};

/** Both branches of a transaction count, so the decision does not depend on the data. */
function needsOfOperation(operation: Operation): readonly Need[] {
  switch (operation.type) {
    case 'put':
      return needsOfPut(operation);
    case 'delete':
      return readsToo(operation)
        ? [writeNeed(operation.range), readNeed(operation.range)]
        : [writeNeed(operation.range)];
    case 'range':
      return [readNeed(operation.range)];
    case 'transaction':
      return [
        ...operation.comparisons.map(({ range }) => readNeed(range)),
        ...[...operation.success, ...operation.failure].flatMap(needsOfOperation),
      ];
  }
}

const readsToo = ({ wantPrevious, expectedModRevision }: PutOperation | DeleteOperation): boolean =>
  wantPrevious || expectedModRevision !== null;

function needsOfPut(put: PutOperation): readonly Need[] {
  const { key, leaseId } = put;
  const range = singleKey(key);
  // The leader of an election proclaims a value by writing its own queue key, which needs only `lock`.
  const proclaims = leaseId !== null && entryIdOfKey(key, leaseId)?.space === 'elections';
  const needs: Need[] = [{ permission: proclaims ? 'lock' : 'write', range }];
  if (readsToo(put)) needs.push(readNeed(range));
  if (leaseId !== null) needs.push(leaseNeed(leaseId));
  return needs;
}

function workOfPut({ keepValue }: PutOperation): number {
  return keepValue ? KEPT_VALUE_WORK : 1;
}

function workOfOperation(operation: Operation, state: ReplicatedState, maxWork: number): number {
  if (operation.type === 'put') return workOfPut(operation);
  if (operation.type !== 'transaction')
    return keysIn(state, operation.range, operation.type === 'range' ? operation.limit : 0);
  let work = 1;
  for (const { range } of operation.comparisons) if (work <= maxWork) work += keysIn(state, range, 0);
  for (const each of operation.success) if (work <= maxWork) work += workOfOperation(each, state, maxWork);
  for (const each of operation.failure) if (work <= maxWork) work += workOfOperation(each, state, maxWork);
  return work;
}

function keysIn({ keySpace }: ReplicatedState, range: KeyRange, limit: number): number {
  if (isSingleKey(range)) return 1;
  return 1 + Math.min(keySpace.liveCount(range), limit === 0 ? Infinity : limit);
}

function executeCompact({ state }: ApplyContext, command: CommandOf<'compact'>): Outcome {
  const refused = state.keySpace.compact(command.revision);
  if (refused !== null) return refused;
  state.hash.mixText('compacted');
  state.hash.mixNumber(command.revision);
  const { revision, compactRevision } = state.keySpace;
  return { type: 'compacted', revision, compactRevision };
}
