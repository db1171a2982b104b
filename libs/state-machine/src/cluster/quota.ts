import type { ReplicatedState } from '../apply/apply-context.js';
import type { DeleteOperation, PutOperation } from '../commands.js';
import type { Key } from '../ids.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { chargedBytes } from '../mvcc/stored-record.js';
import { CONFIG_PREFIX } from '../config/command-types.js';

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

/** Whether the writes of one revision add more than they remove. No key is both put and deleted in a revision. */
export function growsData({ keySpace }: ReplicatedState, writes: readonly (PutOperation | DeleteOperation)[]): boolean {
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
