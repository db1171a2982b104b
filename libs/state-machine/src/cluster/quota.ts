import type { ApplyContext, ReplicatedState } from '../apply/apply-context.js';
import type { DeleteOperation, PutOperation, QueueSpace } from '../commands.js';
import type { Key } from '../ids.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { chargedBytes } from '../mvcc/stored-record.js';
import { CONFIG_PREFIX } from '../config/command-types.js';
import { SINCE } from '../migrations/rules.js';

/** The margin is a tenth of the quota. Under a small quota, the write that crosses it must not use that up. */
const MIN_MARGIN_BYTES = 4 * 1024 * 1024;
/** How much of the margin each may fill. The second half is for queues alone, whose entries go away by themselves. */
const MARGIN_SHARES = { queues: 1, records: 0.5 } as const;
/** Of the locks and records of `runOnce`. */
const ONCE_PREFIX = 'once/';

type Write = PutOperation | DeleteOperation;

/** The size that the quota limits. It depends on replicated state alone, so every node decides the same. */
export function dataBytes(state: ReplicatedState): number {
  return (
    state.keySpace.liveBytes +
    state.configHistory.byteCount +
    state.configSchemas.byteCount +
    state.syncRecords.byteCount +
    state.instances.byteCount +
    state.readers.byteCount +
    state.rollouts.byteCount
  );
}

/** While this holds, commands that grow the data are refused. The command that crosses the quota is still accepted. */
export function isOverQuota(state: ReplicatedState): boolean {
  const { quotaBytes } = state.cluster;
  return quotaBytes > 0 && dataBytes(state) >= quotaBytes;
}

/** Like `isOverQuota`, for what goes on at the quota, so that one application's data does not stop the others. */
export function isOverMargin({ state, behaviour }: ApplyContext, use: keyof typeof MARGIN_SHARES): boolean {
  if (!isOverQuota(state)) return false;
  if (behaviour < SINCE.quotaMargin) return true;
  const { quotaBytes } = state.cluster;
  return dataBytes(state) >= quotaBytes + MARGIN_SHARES[use] * Math.max(quotaBytes / 10, MIN_MARGIN_BYTES);
}

/** The lock of a `runOnce` gets no margin: new runs would fill it with records, and then go unrecorded. */
export function lacksRoomInQueues(context: ApplyContext, space: QueueSpace, names: readonly string[]): boolean {
  if (!isOverQuota(context.state)) return false;
  return (space === 'locks' && names.some((name) => name.startsWith(ONCE_PREFIX))) || isOverMargin(context, 'queues');
}

/** Whether a cluster that is over its quota refuses the writes of one revision. */
export function lacksRoomFor(context: ApplyContext, writes: readonly Write[]): boolean {
  const { state } = context;
  if (!growsData(state, writes)) return false;
  const [write] = writes;
  if (writes.length > 1 || write?.type !== 'put') return true;
  const isProclamation = state.queues.entry(write.key)?.id.space === 'elections';
  if (isProclamation) return isOverMargin(context, 'queues');
  const recordsRun = write.key.startsWith(ONCE_PREFIX) && state.queues.holder('locks', write.key) !== null;
  return !recordsRun || isOverMargin(context, 'records');
}

/** Whether the writes of one revision add more than they remove. No key is both put and deleted in a revision. */
function growsData({ keySpace }: ReplicatedState, writes: readonly Write[]): boolean {
  let growth = 0;
  for (const write of writes) {
    if (write.type !== 'put' || write.keepValue) continue;
    // A setting's old value stays in its history.
    if (write.leaseId === null && write.key.startsWith(CONFIG_PREFIX)) return true;
    growth += RECORD_OVERHEAD_BYTES + write.key.length + write.value.length - chargedBytes(keySpace.get(write.key));
  }
  // Deleting this many keys makes up for the growth, however small they are.
  const limit = Math.ceil(growth / RECORD_OVERHEAD_BYTES);
  const deleted = new Set<Key>();
  for (const write of writes) {
    if (write.type !== 'delete' || growth <= 0) continue;
    for (const key of keySpace.liveKeys(write.range, limit)) {
      if (!deleted.has(key)) growth -= chargedBytes(keySpace.get(key));
      deleted.add(key);
    }
  }
  return growth > 0;
}
