import { LogStoreError, type StateRow, type StorePreview } from '@latchkey/replica';
import type { MemoryDisk } from '@latchkey/storage-memory';
import type { DiskAccess } from '../disk/disk-access.js';

type StoreContents = Awaited<ReturnType<StorePreview['read']>>;

export function contentsOf({ checkpoint, entries }: MemoryDisk): StoreContents {
  const byKey = (one: StateRow, other: StateRow): number => Buffer.compare(one.key, other.key);
  return {
    rows: [...(checkpoint?.rows.values() ?? [])].sort(byKey),
    tail: entries.filter(({ index }) => index > (checkpoint?.meta.index ?? 0)),
  };
}

/** Like `PostgresPreview`, behind the disk's latency and faults. */
export function simulatedPreview(access: DiskAccess): StorePreview {
  const asOwner = async <Result>(read: () => Result): Promise<Result> => {
    const result = await access.read(async () => {
      if (access.isFenced) throw new LogStoreError('fenced', 'another process has claimed the disk');
      return read();
    });
    // The response takes time too, during which another process can claim the disk.
    return access.read(async () => result);
  };
  return {
    read: (sections) =>
      asOwner(() => {
        const { rows, tail } = contentsOf(access.disk.image.memory);
        return { rows: rows.filter(({ key }) => sections.includes(key[0] ?? 0)), tail };
      }),
    readCurrentVersions: () => Promise.reject(new Error('the search for locks is not simulated')),
    confirmClaim: () => asOwner(() => undefined),
    close: () => undefined,
  };
}
