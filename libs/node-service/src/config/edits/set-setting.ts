import { isPlainWrite, onlyRevision, type ClientRequest, type RequestOf, type ResultOf } from '@latchkey/contracts';
import { CONFIG_PREFIX, type Command, type Outcome } from '@latchkey/state-machine';
import { conditionalResult, conditionalTxn } from '../../kv/conditional-write.js';
import { deleteOf, putOf, transactionOf, txnResult } from '../../kv/operations.js';
import { isConditionalOperation, isOutcomeOfDelete, isOutcomeOfPut, isOutcomeOfTxn } from '../../kv/outcome-checks.js';
import type { WireError } from '../../wire/wire-error.js';
import { changeCommandOf } from '../settings/config-command.js';

/** Chooses the write that sets or deletes one setting: a plain one where that will do, because a cluster of any version takes it. */
function settingWriteOf(request: RequestOf<'configSet'>): ClientRequest<'put' | 'delete' | 'txn' | 'configChange'> {
  const { namespace, key: name, value, secret, precondition, ...context } = request;
  const ifRevision = precondition === undefined ? undefined : onlyRevision(precondition);
  const condition = ifRevision === undefined ? {} : { ifRevision };
  if (!isPlainWrite(request)) {
    const changes = [{ key: name, value, ...condition, ...(secret === undefined ? {} : { secret }) }];
    return { ...context, op: 'configChange', namespace, changes };
  }
  const key = `${CONFIG_PREFIX}${namespace}/${name}`;
  const write: ClientRequest<'put' | 'delete'> =
    value === null ? { op: 'delete', range: { key } } : { op: 'put', key, value };
  if (precondition === undefined || ifRevision !== undefined) return { ...write, ...condition };
  return { op: 'txn', ...conditionalTxn(key, write, precondition) };
}

export function settingCommandOf(request: RequestOf<'configSet'>): Command {
  const write = settingWriteOf(request);
  switch (write.op) {
    case 'put':
      return putOf(write);
    case 'delete':
      return deleteOf(write);
    case 'txn':
      return transactionOf(write);
    case 'configChange':
      return changeCommandOf(write);
  }
}

export const isConditionalChange = ({ changes }: RequestOf<'configChange'>): boolean =>
  changes.some(({ ifRevision }) => ifRevision !== undefined);

export function isConditionalSetting(request: RequestOf<'configSet'>): boolean {
  const write = settingWriteOf(request);
  return write.op === 'configChange' ? isConditionalChange(write) : isConditionalOperation(write);
}

/** Converts an outcome to the request's result. Returns null if it is the outcome of another request. */
export function settingResult(
  outcome: Outcome,
  request: RequestOf<'configSet'>,
): ResultOf<'configSet'> | WireError | null {
  const write = settingWriteOf(request);
  if (write.op === 'put' && isOutcomeOfPut(outcome, write)) return { revision: outcome.revision };
  if (write.op === 'delete' && isOutcomeOfDelete(outcome, write))
    return { revision: outcome.revision, deleted: outcome.deletedCount };
  if (write.op === 'txn' && isOutcomeOfTxn(outcome, write)) return conditionalResult(txnResult(write, outcome));
  if (outcome.type !== 'configChanged' || write.op !== 'configChange') return null;
  return request.value === null
    ? { revision: outcome.revision, deleted: outcome.count }
    : { revision: outcome.revision };
}
