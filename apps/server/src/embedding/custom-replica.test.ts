import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { createEmbeddedStores, fromSnapshots, startReplica, type Replica, type Stores } from '../package/replica.js';

const PATIENCE = { timeout: 60_000 };

type Register = { value: Uint8Array; appliedCount: number; stores?: Stores };

/** A replica whose state is its last command. */
async function startRegister(dataDir: string): Promise<{ replica: Replica<number>; register: Register }> {
  const register: Register = { value: Uint8Array.of(9), appliedCount: 0 };
  const replica = await startReplica({
    dataDir,
    storage: async (context) => (register.stores = await createEmbeddedStores(context)),
    settings: { snapshotEntries: 1 },
    stateMachine: fromSnapshots({
      apply: (command) => {
        register.value = command;
        return (register.appliedCount += 1);
      },
      snapshot: () => register.value,
      restore: (snapshot) => (register.value = snapshot),
    }),
  });
  onTestFinished(() => replica.stop());
  await vi.waitFor(() => replica.readBarrier(), PATIENCE);
  return { replica, register };
}

async function checkpointIndexOf({ stores }: Register): Promise<number | undefined> {
  const view = await stores?.checkpoints.openView();
  await view?.close();
  return view?.meta.index;
}

function newDirectory(): string {
  const directory = scratchDirectory();
  return directory;
}

describe('a replica of a custom state machine', () => {
  it('restarts from its checkpoint after the state has grown, shrunk and become empty', async () => {
    const directory = newDirectory();
    let { replica, register } = await startRegister(directory);
    for (const size of [1024 * 1024, 300_000, 0, 5]) {
      const value = Buffer.alloc(size, `size ${size}`);
      expect(await replica.propose(value)).toBe(1);
      await expect.poll(() => checkpointIndexOf(register)).toBe(replica.status().appliedIndex);
      await replica.stop();
      ({ replica, register } = await startRegister(directory));
      expect(value.equals(register.value), `${size} bytes`).toBe(true);
    }
  });

  it('refuses a command that is too large or not bytes, and keeps running', async () => {
    const { replica } = await startRegister(newDirectory());
    await expect(replica.propose(new Uint8Array(1024 * 1024 + 1))).rejects.toThrow('at most 1048576 bytes');
    await expect(replica.propose('text' as never)).rejects.toThrow('must be a Uint8Array');
    expect(await replica.propose(Uint8Array.of(1))).toBe(1);
  });
});
