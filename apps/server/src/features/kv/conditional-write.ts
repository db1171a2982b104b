import { onlyRevision, type PutRequest, type TxnResult } from '@latchkey/contracts';
import { conditionalResult, conditionalTxn, WireError } from '@latchkey/node-service';
import type { Json } from '../../api/responses/api-schemas.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import type { WriteOptions } from '../../api/input/write-options.js';

/** Stores a key if the precondition holds. @throws WireError */
export function putKey(
  requests: ApiRequests,
  put: Pick<PutRequest, 'key' | 'value' | 'lease'>,
  { precondition, idempotencyKey }: WriteOptions,
): Promise<Json<'Written'>> {
  const ifRevision = precondition && onlyRevision(precondition);
  if (precondition === undefined || ifRevision !== undefined)
    return requests.execute('put', { ...put, ifRevision }, { idempotencyKey });
  const txn = conditionalTxn(put.key, { op: 'put', ...put }, precondition);
  return requests.execute('txn', txn, { idempotencyKey }).then(writeResult);
}

/** Deletes a key if the precondition holds. @throws WireError */
export async function deleteKey(
  requests: ApiRequests,
  key: string,
  { precondition, idempotencyKey }: WriteOptions,
): Promise<Json<'Deleted'>> {
  const ifRevision = precondition && onlyRevision(precondition);
  if (precondition === undefined || ifRevision !== undefined)
    return requests.execute('delete', { range: { key }, ifRevision }, { idempotencyKey });
  const txn = conditionalTxn(key, { op: 'delete', range: { key } }, precondition);
  const { revision, deleted = 0 } = writeResult(await requests.execute('txn', txn, { idempotencyKey }));
  return { revision, deleted };
}

function writeResult(txn: TxnResult): { readonly revision: number; readonly deleted?: number } {
  const result = conditionalResult(txn);
  if (result instanceof WireError) throw result;
  return result;
}
