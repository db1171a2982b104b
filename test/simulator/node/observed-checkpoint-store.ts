import type { CheckpointStore } from '@latchkey/replica';
import { key, revision, versionKey, type KeyRecord } from '@latchkey/state-machine';

export type VersionId = Pick<KeyRecord, 'key' | 'modRevision'>;

const REVISION_OFFSET = 1;
const KEY_OFFSET = 9;

/** Reports each old version that the node looks for on its disk and does not find. */
export function observedCheckpointStore(
  store: CheckpointStore,
  onMissing: (version: VersionId) => void,
): CheckpointStore {
  return {
    ...store,
    readRows: async (keys) => {
      const rows = await store.readRows(keys);
      for (const [index, rowKey] of keys.entries()) if (rows[index] === null) onMissing(versionOf(rowKey));
      return rows;
    },
  };
}

function versionOf(rowKey: Uint8Array): VersionId {
  const bytes = Buffer.from(rowKey);
  const version = {
    modRevision: revision(Number(bytes.readBigUInt64BE(REVISION_OFFSET))),
    key: key(bytes.toString('latin1', KEY_OFFSET)),
  };
  if (!bytes.equals(versionKey(version))) throw new RangeError(`${bytes.toString('hex')} is not a version's row key`);
  return version;
}
