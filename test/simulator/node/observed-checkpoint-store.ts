import { key, revision, versionKey, type KeyRecord } from '@latchkey/state-machine';
import type { DiskAccess } from '../disk/disk-access.js';
import { SimulatedCheckpointStore } from '../disk/simulated-checkpoint-store.js';

export type VersionId = Pick<KeyRecord, 'key' | 'modRevision'>;

const REVISION_OFFSET = 1;
const KEY_OFFSET = 9;

/** Reports each old version that the node looks for on its disk and does not find. */
export class ObservedCheckpointStore extends SimulatedCheckpointStore {
  constructor(
    access: DiskAccess,
    private readonly onMissing: (version: VersionId) => void,
  ) {
    super(access);
  }

  override async readRows(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | null)[]> {
    const rows = await super.readRows(keys);
    for (const [index, rowKey] of keys.entries()) if (rows[index] === null) this.onMissing(versionOf(rowKey));
    return rows;
  }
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
