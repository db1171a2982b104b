import {
  checkpointStoreChecks,
  damagedIdentityStoreChecks,
  delayedResponseChecks,
  identityStoreChecks,
  interruptedCheckpointChecks,
  interruptedPersistChecks,
  logStoreChecks,
  registerConformance,
} from '@latchkey/conformance';
import { createKeyValueStores, type KeyValueStore, type KeyValueStores } from '@latchkey/storage-key-value';
import { describe, it } from 'vitest';
import { MapStore } from '../../../libs/storage-key-value/src/test-support/map-store.js';

type Place = { readonly store: MapStore; open(): Promise<KeyValueStores>; dispose(): Promise<void> };

const OPTIONS = { nodeId: 'n1', clusterId: 'test', supportedClusterVersion: 5 };

async function newPlace(): Promise<Place> {
  const store = new MapStore();
  return {
    store,
    open: async () => createKeyValueStores(store, OPTIONS),
    dispose: async () => undefined,
  };
}

const runner = { describe, it };
registerConformance(runner, 'log store contract: key-value', logStoreChecks, async () => {
  const place = await newPlace();
  return { ...place, open: async () => (await place.open()).logStore };
});
registerConformance(runner, 'checkpoint store contract: key-value', checkpointStoreChecks, newPlace);
registerConformance(runner, 'identity store contract: key-value', identityStoreChecks, newPlace);

registerConformance(runner, 'log store contract, delayed responses: key-value', delayedResponseChecks, async () => {
  const data = new MapStore();
  const delays = new Map<unknown, () => Promise<void>>();
  const open = async () => {
    const respond = async <Result>(result: Result) => (await delays.get(logStore)?.(), result);
    const store: KeyValueStore = {
      get: (keys) => respond(data.get(keys)),
      scan: (range) => respond(data.scan(range)),
      write: async (changes, condition) => respond(await data.write(changes, condition)),
    };
    const { logStore }: KeyValueStores = createKeyValueStores(store, OPTIONS);
    return logStore;
  };
  const delayResponses = (store: unknown, delay: () => Promise<void>) => void delays.set(store, delay);
  return { open, delayResponses, dispose: async () => undefined };
});

for (const isWritten of [false, true]) {
  const name = `key-value, a write that fails ${isWritten ? 'after' : 'before'} it takes effect`;
  registerConformance(runner, `log store contract: ${name}`, interruptedPersistChecks, async () => {
    const place = await newPlace();
    return {
      ...place,
      open: async () => (await place.open()).logStore,
      interruptNextPersist: async () => place.store.failWrite(1, isWritten),
    };
  });
  registerConformance(runner, `checkpoint store contract: ${name}`, interruptedCheckpointChecks, async () => {
    const place = await newPlace();
    return { ...place, interruptNext: async () => place.store.failWrite(1, isWritten) };
  });
}

const LAST_ENTRY = 'e\x40\x08\0\0\0\0\0\0';
const DAMAGES: Readonly<Record<string, (data: Map<string, Buffer>) => unknown>> = {
  'an altered head': (data) => data.get('@head')?.reverse(),
  'a lost head': (data) => data.delete('@head'),
  'an altered entry': (data) => data.get(LAST_ENTRY)?.reverse(),
  'a lost last entry': (data) => data.delete(LAST_ENTRY),
};

for (const [what, damage] of Object.entries(DAMAGES)) {
  registerConformance(runner, `identity store contract: key-value, ${what}`, damagedIdentityStoreChecks, async () => {
    const place = await newPlace();
    return { ...place, damage: async () => void damage(place.store.data) };
  });
}
