import { TIMED_OUT, withTimeout } from '../../waiting/races.js';
import type { LatchkeyRuntime } from './latchkey.runtime.js';

/** The client's options may themselves be waiting for the call. */
const MAX_WAIT_MS = 30_000;

/** Stands for the runtime of one application, which exists only once its client has connected. */
export class PendingRuntime {
  readonly #built = Promise.withResolvers<LatchkeyRuntime>();
  runtime: LatchkeyRuntime | undefined;

  resolve(runtime: LatchkeyRuntime): void {
    this.#built.resolve((this.runtime = runtime));
  }

  /** @param label the method whose call waits */
  async wait(label: string): Promise<LatchkeyRuntime> {
    const runtime = await withTimeout(this.#built.promise, MAX_WAIT_MS);
    if (runtime !== TIMED_OUT) return runtime;
    throw new Error(
      `${label} did not run, because Latchkey has not connected within ${MAX_WAIT_MS / 1_000} s of the call. The options of LatchkeyModule must not depend on this call`,
    );
  }
}
