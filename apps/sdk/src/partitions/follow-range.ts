import type { WireRange, WireRecord } from '@latchkey/contracts';
import type { ClientCore } from '../client-core.js';
import { readSnapshot } from '../kv/range-reader.js';

/** Makes `followRange` take another step. Several calls before that step count as one. */
export class Wakeup {
  trigger: () => void = () => undefined;
}

/**
 * Calls `step` with the keys of a range, and again after each change, one call at a time. The watch only triggers a new
 * read, so a step always sees what the previous one wrote. Resolves when the signal aborts; any failure rejects.
 */
export async function followRange(
  { requests, watches }: ClientCore,
  { range, signal, wakeup = new Wakeup() }: { range: WireRange; signal: AbortSignal; wakeup?: Wakeup },
  step: (records: readonly WireRecord[]) => unknown,
): Promise<void> {
  let snapshot = await readSnapshot(requests, range);
  // The wakeup may belong to the next session's call by now.
  if (signal.aborted) return;
  const subscription = watches.subscribe({ range, fromRevision: snapshot.revision + 1, signal });
  let isWatching = true;
  let wake = (): void => undefined;
  wakeup.trigger = () => wake();
  const nextChange = (): Promise<void> => new Promise((resolve) => (wake = resolve));
  const watching = (async (): Promise<void> => {
    while ((await subscription.next()) !== null) wake();
  })();
  const ended = (): void => {
    isWatching = false;
    wake();
  };
  watching.then(ended, ended);
  try {
    for (let changed = nextChange(); !signal.aborted; snapshot = await readSnapshot(requests, range)) {
      await step(snapshot.records);
      await changed;
      if (!isWatching) return await watching;
      changed = nextChange();
    }
  } finally {
    subscription.end(null);
  }
}
