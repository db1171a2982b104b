import { checkpointStoreChecks, interruptedCheckpointChecks } from '@latchkey/conformance';
import { LogStoreError } from '@latchkey/replica';
import { MemoryCheckpointStore, MemoryDisk, MemoryLogStore } from '@latchkey/storage-memory';
import { describe, expect, it } from 'vitest';
import { BROKEN_CHECKPOINT_STORES, KeepsTheTailAlways } from './broken-checkpoint-stores.js';
import { rejectedChecks } from './rejected-checks.js';

const placeWith = (Store: (typeof BROKEN_CHECKPOINT_STORES)[number]) => async () => {
  const disk = new MemoryDisk();
  return {
    open: async () => ({ logStore: new MemoryLogStore(disk), checkpoints: new Store(disk) }),
    dispose: async () => undefined,
  };
};

describe('the checkpoint store contract rejects stores that break it', () => {
  it.each(BROKEN_CHECKPOINT_STORES.map((BrokenStore) => [BrokenStore.name, BrokenStore] as const))(
    'a store that %s',
    async (_name, BrokenStore) => {
      expect(await rejectedChecks(checkpointStoreChecks, placeWith(BrokenStore))).not.toEqual([]);
    },
  );

  it('a store that always keeps the tail, which then refuses a valid append', async () => {
    const check = checkpointStoreChecks.find(({ name }) => name.startsWith('a snapshot that does not keep the tail'));
    await expect(check?.run(placeWith(KeepsTheTailAlways))).rejects.toThrow('entry 7 was appended, expected entry 13');
  });

  it('a store whose interrupted save leaves half of the rows', async () => {
    const rejected = await rejectedChecks(interruptedCheckpointChecks, async () => {
      const disk = new MemoryDisk();
      return {
        open: async () => ({ logStore: new MemoryLogStore(disk), checkpoints: new MemoryCheckpointStore(disk) }),
        dispose: async () => undefined,
        interruptNext: async (method, { checkpoints }) => {
          if (method !== 'save') return;
          const save = checkpoints.save.bind(checkpoints);
          checkpoints.save = async ({ meta, changes }) => {
            checkpoints.save = save;
            await save({ meta, changes: [...changes].slice(0, 1) });
            throw new LogStoreError('outcomeUnknown', 'the rest is missing');
          };
        },
      };
    });
    expect(rejected).toHaveLength(1);
  });
});
