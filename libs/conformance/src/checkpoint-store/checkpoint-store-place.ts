import type { CheckpointStore, DurableState, LogStore } from '@latchkey/replica';

/** The log and checkpoint stores of one process. */
export type NodeStores = { readonly logStore: LogStore; readonly checkpoints: CheckpointStore };

/** A storage location for one node's log and checkpoints, such as one database. */
export interface CheckpointStorePlace {
  /** Returns new stores on this location's data, as a new process would create them. `load` has not been called. */
  open(): Promise<NodeStores>;
  /** Deletes the location and its data. */
  dispose(): Promise<void>;
}

/** A location whose writes a test can interrupt. */
export interface InterruptibleCheckpointStorePlace extends CheckpointStorePlace {
  /**
   * Makes the next call of `method` fail with `outcomeUnknown` or `unavailable`, as a lost connection would. The call
   * may or may not take effect.
   */
  interruptNext(method: 'save' | 'installSnapshot', stores: NodeStores): Promise<void>;
}

/** Creates an empty storage location on each call. */
export type CheckpointStoreFactory = () => Promise<CheckpointStorePlace>;
export type InterruptibleCheckpointStoreFactory = () => Promise<InterruptibleCheckpointStorePlace>;

export type StartedStores = NodeStores & { readonly durable: DurableState };

/** A storage location, and the stores that a check has opened on it. */
export class CheckpointPlaceUnderTest<Place extends CheckpointStorePlace = CheckpointStorePlace> {
  private readonly opened: LogStore[] = [];

  constructor(readonly place: Place) {}

  /** Opens and loads the stores, as a new process would. Earlier stores stay open. */
  async start(): Promise<StartedStores> {
    const stores = await this.place.open();
    this.opened.push(stores.logStore);
    return { ...stores, durable: await stores.logStore.load() };
  }

  /** Simulates a restart: closes all stores, then opens and loads new ones. */
  async restart(): Promise<StartedStores> {
    await this.closeAll();
    return this.start();
  }

  async closeAll(): Promise<void> {
    for (const store of this.opened.splice(0)) await store.close();
  }
}

/** Runs one check on a new storage location, and cleans up. */
export async function onNewCheckpointPlace<Place extends CheckpointStorePlace>(
  factory: () => Promise<Place>,
  story: (place: CheckpointPlaceUnderTest<Place>) => Promise<void>,
): Promise<void> {
  const place = await factory();
  const underTest = new CheckpointPlaceUnderTest(place);
  try {
    await story(underTest);
  } finally {
    await underTest.closeAll();
    await place.dispose();
  }
}
