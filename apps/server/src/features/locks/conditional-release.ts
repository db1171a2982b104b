import {
  onlyRevision,
  type ResultOf,
  type TxnRequest,
  type TxnResult,
  type WireHolder,
  type WireQueueSpace,
} from '@latchkey/contracts';
import { WireError, wireError } from '@latchkey/node-service';
import { queueNeed } from '@latchkey/state-machine';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { ABSENT, allows, type WriteOptions } from '../../api/input/write-options.js';

type Holder = Pick<WireHolder, 'lease' | 'fencingToken' | 'caller'>;
type Queue = { readonly space: WireQueueSpace; readonly name: string };

/**
 * Force-releases a lock or election if its holder's fencing token satisfies the request's preconditions. A holder holds for as long as its queue
 * key exists, and the token is that key's `createRevision`. A transaction on the key therefore never evicts a successor.
 * @throws WireError
 */
export async function forceRelease(
  requests: ApiRequests,
  lock: Queue,
  { precondition, ...options }: WriteOptions,
): Promise<ResultOf<'forceRelease'>> {
  if (precondition === undefined) return requests.execute('forceRelease', lock, options);
  if (precondition.type === 'noneOf' && precondition.revisions.every((token) => token === ABSENT)) {
    const result = await requests.execute('forceRelease', lock, options);
    if (result.released || allows(precondition, ABSENT)) return result;
    throw mismatch(lock, []);
  }

  const { holders } = await requests.execute('lockInspect', lock);
  await requests.authorize(queueNeed('write', lock.space, Buffer.from(lock.name).toString('latin1')));
  if (holders.length === 0 && allows(precondition, ABSENT))
    return { revision: (await requests.execute('status', {})).revision, released: false };
  let holder: Holder | undefined = holders.find(({ fencingToken }) => allows(precondition, fencingToken));
  // A retry gets the remembered response only if it proposes the same command as the first attempt.
  if (options.idempotencyKey !== undefined) holder ??= await formerHolder(requests, lock, onlyRevision(precondition));
  if (holder === undefined) throw mismatch(lock, holders);
  const result = await requests.execute('txn', eviction(lock, holder), options);
  if (hasEvicted(result)) return { revision: result.revision, released: true };
  throw mismatch(lock, (await requests.execute('lockInspect', lock)).holders);
}

/** A queue key spells its lease id with or without leading zeros; a lease leaves the queue with both. */
function eviction({ space, name }: Queue, { lease, fencingToken, caller }: Holder): TxnRequest {
  if (caller !== undefined) {
    const range = { key: `${space}/${name}/${lease}.${caller}` };
    return {
      compare: [{ range, target: 'createRevision', result: 'equal', operand: fencingToken }],
      success: [{ op: 'delete', range }],
      failure: [],
    };
  }
  const padded = `${space}/${name}/${lease}`;
  const unpadded = `${space}/${name}/${lease.replace(/^0+/, '')}`;
  const ifHeldBy = (key: string): TxnRequest => ({
    compare: [
      { range: { key }, target: 'createRevision', result: 'equal', operand: fencingToken },
      { range: { key }, target: 'lease', result: 'equal', operand: lease },
    ],
    success: [...new Set([padded, unpadded])].map((each) => ({ op: 'delete', range: { key: each } })),
    failure: [],
  });
  return { ...ifHeldBy(padded), failure: [{ op: 'txn', ...ifHeldBy(unpadded) }] };
}

const hasEvicted = ({ succeeded, responses: [nested] }: TxnResult): boolean =>
  succeeded || (nested?.op === 'txn' && nested.succeeded);

/** Finds the queue entry that had this token, provided that it is gone and still in the history. */
async function formerHolder(
  requests: ApiRequests,
  { space, name }: Queue,
  fencingToken = ABSENT,
): Promise<Holder | undefined> {
  if (fencingToken === ABSENT) return undefined;
  try {
    const range = { prefix: `${space}/${name}/` };
    const { records } = await requests.execute('range', { range, revision: fencingToken, keysOnly: true });
    const entry = records.find(
      ({ key, createRevision }) => createRevision === fencingToken && !key.includes('/', range.prefix.length),
    );
    if (entry === undefined || entry.lease === null) return undefined;
    const { record } = await requests.execute('get', { key: entry.key });
    if (record?.createRevision === fencingToken) return undefined;
    const [lease = '', caller] = entry.key.slice(range.prefix.length).split('.');
    // The key of a timed hold is attached to another lease than it names.
    return caller === undefined ? { lease: entry.lease, fencingToken } : { lease, fencingToken, caller };
  } catch (error) {
    if (error instanceof WireError && ['COMPACTED', 'FUTURE_REVISION'].includes(error.body.code)) return undefined;
    throw error;
  }
}

function mismatch({ space }: Queue, [holder]: readonly Holder[]): Error {
  const state = holder === undefined ? 'is not held' : `is held with fencing token ${holder.fencingToken}`;
  return wireError(
    'REVISION_MISMATCH',
    `precondition failed: the ${space === 'locks' ? 'lock' : 'leadership'} ${state}`,
    {
      fencingToken: holder?.fencingToken ?? ABSENT,
    },
  );
}
