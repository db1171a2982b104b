import { setTimeout as sleep } from 'node:timers/promises';
import { LogStoreError, type LogStore } from '@latchkey/replica';
import type { ConformanceCheck } from '../conformance-check.js';
import { expectFailure, expectThat } from '../expectations.js';
import { append, command } from './log-samples.js';
import { onNewPlace, type DelayableLogStorePlace, type PlaceUnderTest } from './log-store-place.js';

/** Of one call, at most so many responses are delayed, each in a run of its own. */
const MAX_RESPONSES = 8;
/** A store may make a load wait for the locks of the delayed call. */
const LOAD_PATIENCE_MS = 2_000;
/** The time for a confirmation to find the delayed call, and wrongly rely on it. */
const OVERLAP_MS = 20;

/** Starts the call whose response is delayed. Null if the store does not allow a confirmation beside it. */
type EarlierCall = (store: LogStore) => Promise<void> | null | undefined;

const EARLIER_CALLS: Readonly<Record<string, EarlierCall>> = {
  write: (store) => store.persist(append(command(2, 1))),
  'empty write': (store) => store.persist(append()),
  confirmation: (store) => (store.overlapsConfirmations === true ? store.confirmClaim?.() : null),
};

/** A response shows only that the claim held when its request was carried out (FAILURE-MODES 22 and 33). */
export const delayedResponseChecks: readonly ConformanceCheck<() => Promise<DelayableLogStorePlace>>[] = Object.entries(
  EARLIER_CALLS,
).map(([name, call]) => ({
  name: `a confirmation begins after its caller, and does not rely on an earlier ${name}`,
  run: async (factory) => {
    for (let ordinal = 1; ordinal <= MAX_RESPONSES; ordinal += 1)
      if (!(await onNewPlace(factory, (place) => replaceDuring(place, call, ordinal)))) return;
  },
}));

/** Replaces the owner while the call waits for its response of this ordinal. False if it has no such response. */
async function replaceDuring(
  place: PlaceUnderTest<DelayableLogStorePlace>,
  call: EarlierCall,
  ordinal: number,
): Promise<boolean> {
  const { store } = await place.start();
  if (store.confirmClaim === undefined) return false;
  await store.persist(append(command(1, 1)));
  const [held, released] = [latch(), latch()];
  let count = 0;
  await place.place.delayResponses(store, async () => {
    if ((count += 1) !== ordinal) return;
    held.open();
    await released.opened;
  });
  const started = call(store);
  const earlier = Promise.allSettled([started]);
  try {
    await Promise.race([held.opened, earlier]);
    expectThat(count > 0 || !started, 'delayResponses has seen a response');
    if (count < ordinal) return false;
    const timer = setTimeout(released.open, LOAD_PATIENCE_MS);
    await place.start().finally(() => clearTimeout(timer));
    const [error] = await Promise.all([
      expectFailure(async () => store.confirmClaim?.(), 'confirmClaim after another process has loaded'),
      sleep(OVERLAP_MS).then(released.open),
    ]);
    expectThat(error instanceof LogStoreError, `the refusal is a LogStoreError (${String(error)})`);
    return true;
  } finally {
    released.open();
    await earlier;
  }
}

function latch(): { readonly opened: Promise<void>; readonly open: () => void } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { opened, open };
}
