import type { DurableState, LogStore } from '@latchkey/replica';

/** A storage location for one node's Raft state, such as one database. */
export interface LogStorePlace {
  /** Returns a new store on this location's data, as a new process would create it. `load` has not been called. */
  open(): Promise<LogStore>;
  /** Deletes the location and its data. */
  dispose(): Promise<void>;
}

/** A location whose writes a test can interrupt. */
export interface InterruptibleLogStorePlace extends LogStorePlace {
  /**
   * Makes the next `persist` of `store` fail with `outcomeUnknown`, as a connection lost during COMMIT would. The batch
   * may or may not be written.
   */
  interruptNextPersist(store: LogStore): Promise<void>;
}

/** A location whose responses a test can delay. */
export interface DelayableLogStorePlace extends LogStorePlace {
  /** From now on, awaits `delay` after the storage has carried out a request of `store`, and before `store` gets the response. */
  delayResponses(store: LogStore, delay: () => Promise<void>): void | Promise<void>;
}

/** Creates an empty storage location on each call. */
export type LogStoreFactory = () => Promise<LogStorePlace>;
export type InterruptibleLogStoreFactory = () => Promise<InterruptibleLogStorePlace>;

/** A storage location, and the stores that a check has opened on it. */
export class PlaceUnderTest<Place extends LogStorePlace = LogStorePlace> {
  private readonly opened: LogStore[] = [];

  constructor(readonly place: Place) {}

  /** Opens and loads a store, as a new process would. Earlier stores stay open. */
  async start(): Promise<{ readonly store: LogStore; readonly durable: DurableState }> {
    const store = await this.place.open();
    this.opened.push(store);
    return { store, durable: await store.load() };
  }

  /** Simulates a restart: closes all stores, then opens and loads a new one. */
  async restart(): Promise<{ readonly store: LogStore; readonly durable: DurableState }> {
    await this.closeAll();
    return this.start();
  }

  async closeAll(): Promise<void> {
    for (const store of this.opened.splice(0)) await store.close();
  }
}

/** Runs one check on a new storage location, and cleans up. */
export async function onNewPlace<Place extends LogStorePlace, Result = void>(
  factory: () => Promise<Place>,
  story: (place: PlaceUnderTest<Place>) => Promise<Result>,
): Promise<Result> {
  const place = await factory();
  const underTest = new PlaceUnderTest(place);
  try {
    return await story(underTest);
  } finally {
    await underTest.closeAll();
    await place.dispose();
  }
}
