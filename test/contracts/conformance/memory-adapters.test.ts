import * as kit from '@latchkey/conformance';
import type { NodeId } from '@latchkey/raft';
import * as stores from '@latchkey/storage-memory';
import { describe, expect, it } from 'vitest';
import { InMemoryNetwork } from '../../../libs/replica/src/test-support/in-memory-network.js';
import { importEdited, mutantsOf } from './adapter-mutants.js';

const REAL = { ...stores, InMemoryNetwork };
const STORES = 'libs/storage-memory/src/index.ts';
const NETWORK = 'libs/replica/src/test-support/in-memory-network.ts';

type Adapters = typeof REAL;

const dispose = async (): Promise<void> => {};
let diskCount = 0;

/** @param isWritten whether an interrupted call has its effect */
const logPlace =
  (adapters: Adapters, isWritten = true) =>
  async () => {
    const disk = new adapters.MemoryDisk();
    return {
      open: async () => new adapters.FaultyLogStore(new adapters.MemoryLogStore(disk)),
      interruptNextPersist: async (store: stores.FaultyLogStore) =>
        store.failNextPersist({ code: 'outcomeUnknown', isWritten }),
      dispose,
    };
  };

const storesPlace =
  (adapters: Adapters, isWritten = true) =>
  async () => {
    const disk = new adapters.MemoryDisk(`memory-${(diskCount += 1)}`);
    const open = async () => ({
      logStore: new adapters.MemoryLogStore(disk),
      checkpoints: new adapters.FaultyCheckpointStore(new adapters.MemoryCheckpointStore(disk)),
      identity: new adapters.MemoryIdentityStore(disk),
    });
    return {
      open,
      interruptNext: async (method: 'save' | 'installSnapshot', { checkpoints }: Awaited<ReturnType<typeof open>>) =>
        checkpoints.failNext(method, { code: 'outcomeUnknown', isWritten }),
      damage: async () => void (disk.isDamaged = true),
      dispose,
    };
  };

/** In real time, because the contract is written for real adapters. */
const networkPlace = (adapters: Adapters) => async () => {
  const setTimer = (delayMs: number, callback: () => void) => {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  };
  const network = new adapters.InMemoryNetwork({ setTimer }, 0);
  return {
    create: async (node: NodeId, configured: readonly NodeId[]) => network.transport(node, configured),
    addressOf: (node: NodeId) => `memory://${node}`,
    dispose,
  };
};

/** A TypeError, a time-out or an adapter's own invariant does not show that the check has found the defect. */
const isFailedExpectation = (error: unknown): boolean =>
  error instanceof Error &&
  (error.name === 'AssertionError' ||
    /^(not so|nothing was thrown): /.test(error.message) ||
    isFailedExpectation(error.cause));

function describePort<Factory>(
  port: string,
  module: string,
  checks: readonly kit.ConformanceCheck<Factory>[],
  placeOf: (adapters: Adapters) => NoInfer<Factory>,
): void {
  kit.registerConformance({ describe, it }, `${port} contract: memory`, checks, placeOf(REAL));
  describe(`the ${port} contract rejects a mutant that`, () => {
    for (const { defect, check, edits } of mutantsOf(port))
      it(defect, async () => {
        const named = checks.filter(({ name }) => name.startsWith(check));
        expect(named, `checks named "${check}"`).toHaveLength(1);
        // The check passes without the edits, so they are what makes it fail.
        await named[0]?.run(placeOf({ ...REAL, ...(await importEdited(module, [])) }));
        const mutant = placeOf({ ...REAL, ...(await importEdited(module, edits)) });
        await expect(named[0]?.run(mutant)).rejects.toSatisfy(isFailedExpectation);
      });
  });
}

describePort('log-store', STORES, [...kit.logStoreChecks, ...kit.interruptedPersistChecks], logPlace);
describePort(
  'checkpoint-store',
  STORES,
  [...kit.checkpointStoreChecks, ...kit.interruptedCheckpointChecks],
  storesPlace,
);
describePort('identity-store', STORES, [...kit.identityStoreChecks, ...kit.damagedIdentityStoreChecks], storesPlace);
describePort('peer-transport', NETWORK, kit.peerTransportChecks, networkPlace);

describe('memory stores on which an interrupted call has no effect', () => {
  kit.registerConformance({ describe, it }, 'log', kit.interruptedPersistChecks, logPlace(REAL, false));
  kit.registerConformance({ describe, it }, 'checkpoints', kit.interruptedCheckpointChecks, storesPlace(REAL, false));
});
