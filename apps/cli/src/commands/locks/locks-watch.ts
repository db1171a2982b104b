import { setTimeout as sleep } from 'node:timers/promises';
import { CompactedError, UnavailableError, type Latchkey } from '@latchkey/sdk';
import { listenForInterrupt } from '../../processes/interrupt.js';
import type { Output } from '../../output/output.js';
import { messageOf } from '../../cli-error.js';

const MIN_INTERVAL_MS = 100;

/** Calls `show` now, and again after changes to the locks under `prefix`, until Ctrl-C. */
export async function watchLocks(
  latchkey: Latchkey,
  prefix: string,
  output: Output,
  show: () => Promise<void>,
): Promise<void> {
  const { signal, stopListening } = listenForInterrupt();
  try {
    while (!signal.aborted) {
      // One watch per listing: the events of a busy lock are not worth receiving.
      const changes = latchkey.kv.watch({ prefix: `locks/${prefix}` }, { signal });
      try {
        await changes.opened;
        await show();
        await changes.next();
      } catch (error) {
        if (error instanceof UnavailableError) output.note(`latchkey: ${messageOf(error)}; retrying`);
        else if (!(error instanceof CompactedError)) throw error;
      } finally {
        await changes.return();
      }
      await sleep(MIN_INTERVAL_MS);
    }
  } finally {
    stopListening();
  }
}
