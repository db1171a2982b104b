import {
  isSingleKey,
  leaseId,
  MAX_READ_RECORDS,
  revision,
  type Command,
  type Comparison,
  type DeleteOperation,
  type KeyRange,
  type LeaseId,
  type Operation,
  type PutOperation,
  type TransactionOperation,
} from '@latchkey/state-machine';
import type {
  DeleteRequest,
  PutRequest,
  TxnRequest,
  WireComparison,
  WireOperation,
  WriteRequest,
} from './write-request.js';
import { bytesOfText, keyOfText, rangeOfWire } from './key-text.js';
import { configCommandOf } from '../config/config-command.js';
import { enterCommand, leaveCommand } from '../locks/lock-command.js';

/** The command of a request that has passed validation. `newLeaseId` serves a grant that chose no id itself. */
export function commandOf(request: WriteRequest, newLeaseId: () => LeaseId): Command {
  switch (request.op) {
    case 'put':
      return putOf(request);
    case 'delete':
      return deleteOf(request);
    case 'txn':
      return transactionOf(request);
    case 'configChange':
    case 'configPurge':
    case 'configRetention':
      return configCommandOf(request);
    case 'compact':
      return { type: 'compact', revision: revision(request.revision) };
    case 'leaseGrant':
      return {
        type: 'leaseGrant',
        leaseId: request.id === undefined ? newLeaseId() : leaseId(request.id),
        ttlMs: request.ttlMs,
      };
    case 'leaseRevoke':
      return { type: 'leaseRevoke', leaseId: leaseId(request.id) };
    case 'acquire':
      return enterCommand(request);
    case 'release': {
      const { space, name, lease, caller } = request;
      return leaveCommand({ space, name: bytesOfText(name), leaseId: leaseId(lease), caller }, false);
    }
    case 'forceRelease':
      return { type: 'queueEvict', space: request.space, name: bytesOfText(request.name) };
  }
}

/** Of a command in its batch beside keys and values, and of a record that is read. */
const OVERHEAD_BYTES = 96;

/**
 * Bytes that a command adds to its batch, and that every node reads when it is applied, roughly: what batches are cut by. Of
 * the transactions that read as much as one may, each gets a log entry of its own.
 */
export function batchWeight(command: Command): number {
  switch (command.type) {
    case 'put':
      return OVERHEAD_BYTES + command.key.length + command.value.byteLength;
    case 'configChange':
      return command.writes.reduce(
        (sum, { name, value }) => sum + OVERHEAD_BYTES + name.length + (value?.byteLength ?? 0),
        OVERHEAD_BYTES + command.prefix.length + command.comment.length,
      );
    case 'lockEnter':
      return command.names.reduce(
        (sum, name) => sum + OVERHEAD_BYTES + name.length + command.value.byteLength,
        8 * command.chain.length,
      );
    case 'queueEnter':
      return OVERHEAD_BYTES + command.name.length + command.value.byteLength;
    case 'delete':
      return rangeWeight(command.range, 0);
    case 'transaction':
      return (
        OVERHEAD_BYTES +
        command.comparisons.reduce(
          (sum, { range, operand }) =>
            sum + rangeWeight(range, 0) + (operand instanceof Uint8Array ? operand.byteLength : 0),
          0,
        ) +
        [...command.success, ...command.failure].reduce(
          (sum, inner) => sum + (inner.type === 'range' ? rangeWeight(inner.range, inner.limit) : batchWeight(inner)),
          0,
        )
      );
    default:
      return OVERHEAD_BYTES;
  }
}

/** Of an operation on a range, whose bounds are in the entry. */
function rangeWeight(range: KeyRange, limit: number): number {
  return range.start.length + (range.end?.length ?? 0) + OVERHEAD_BYTES * recordsRead(range, limit);
}

/** At most; a single key counts as one also when it is not there. */
function recordsRead(range: KeyRange, limit: number): number {
  if (isSingleKey(range)) return 1;
  return limit === 0 ? MAX_READ_RECORDS : Math.min(limit, MAX_READ_RECORDS);
}

function putOf(request: PutRequest): PutOperation {
  return {
    type: 'put',
    key: keyOfText(request.key),
    value: request.value,
    leaseId: request.lease === undefined ? null : leaseId(request.lease),
    expectedModRevision: request.ifRevision === undefined ? null : revision(request.ifRevision),
    wantPrevious: request.previous === true,
    keepValue: false,
    keepLease: false,
  };
}

function deleteOf(request: DeleteRequest): DeleteOperation {
  return {
    type: 'delete',
    range: rangeOfWire(request.range),
    expectedModRevision: request.ifRevision === undefined ? null : revision(request.ifRevision),
    wantPrevious: request.previous === true,
  };
}

function transactionOf(request: TxnRequest): TransactionOperation {
  return {
    type: 'transaction',
    comparisons: request.compare.map(comparisonOf),
    success: request.success.map(operationOf),
    failure: request.failure.map(operationOf),
  };
}

function operationOf(operation: WireOperation): Operation {
  switch (operation.op) {
    case 'put':
      return putOf(operation);
    case 'delete':
      return deleteOf(operation);
    case 'range':
      return {
        type: 'range',
        range: rangeOfWire(operation.range),
        limit: operation.limit ?? 0,
        keysOnly: operation.keysOnly === true,
      };
    case 'txn':
      return transactionOf(operation);
  }
}

function comparisonOf(comparison: WireComparison): Comparison {
  const { result } = comparison;
  const range = rangeOfWire(comparison.range);
  switch (comparison.target) {
    case 'value':
      return { range, result, target: 'value', operand: comparison.operand };
    case 'lease':
      return {
        range,
        result,
        target: 'lease',
        operand: comparison.operand === null ? null : leaseId(comparison.operand),
      };
    default:
      return { range, result, target: comparison.target, operand: comparison.operand };
  }
}
