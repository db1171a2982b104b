import type { CheckpointStore, DurableState, IdentityStore, LogStore } from '@latchkey/replica';
import type { ConformanceCheck } from '../conformance-check.js';

/** The log, checkpoint and identity stores of one process. */
export type IdentityStores = {
  readonly logStore: LogStore;
  readonly checkpoints: CheckpointStore;
  readonly identity: IdentityStore;
};

/** A storage location for one node's log, checkpoints and identity, such as one database. */
export interface IdentityStorePlace {
  /** Returns new stores on this location's data, as a new process would create them. `load` has not been called. */
  open(): Promise<IdentityStores>;
  /** Deletes the location and its data. */
  dispose(): Promise<void>;
}

/** A location whose data a test can corrupt. */
export interface DamageableIdentityStorePlace extends IdentityStorePlace {
  /**
   * Corrupts the stored log, so that the next `load` fails as `corrupt`. Called while no store is open on the location.
   */
  damage(): Promise<void>;
}

/** Creates an empty storage location on each call. */
export type IdentityStoreFactory = () => Promise<IdentityStorePlace>;
export type DamageableIdentityStoreFactory = () => Promise<DamageableIdentityStorePlace>;

export type StartedIdentityStores = IdentityStores & { readonly durable: DurableState };

/** A storage location, and the stores that a check has opened on it. */
export class IdentityPlaceUnderTest<Place extends IdentityStorePlace = IdentityStorePlace> {
  private readonly opened: LogStore[] = [];

  constructor(readonly place: Place) {}

  /** Opens the stores without loading them. */
  async open(): Promise<IdentityStores> {
    const stores = await this.place.open();
    this.opened.push(stores.logStore);
    return stores;
  }

  /** Opens and loads the stores, as a new process would. Earlier stores stay open. */
  async start(): Promise<StartedIdentityStores> {
    const stores = await this.open();
    return { ...stores, durable: await stores.logStore.load() };
  }

  /** Simulates a restart: closes all stores, then opens and loads new ones. */
  async restart(): Promise<StartedIdentityStores> {
    await this.closeAll();
    return this.start();
  }

  async closeAll(): Promise<void> {
    for (const store of this.opened.splice(0)) await store.close();
  }
}

/** Runs one check on a new storage location, and cleans up. */
export async function onNewIdentityPlace<Place extends IdentityStorePlace>(
  factory: () => Promise<Place>,
  story: (place: IdentityPlaceUnderTest<Place>) => Promise<void>,
): Promise<void> {
  const place = await factory();
  const underTest = new IdentityPlaceUnderTest(place);
  try {
    await story(underTest);
  } finally {
    await underTest.closeAll();
    await place.dispose();
  }
}

/** Defines a check that runs on a new storage location. */
export function check(
  name: string,
  story: (place: IdentityPlaceUnderTest, factory: IdentityStoreFactory) => Promise<void>,
): ConformanceCheck<IdentityStoreFactory> {
  return { name, run: (factory) => onNewIdentityPlace(factory, (place) => story(place, factory)) };
}
