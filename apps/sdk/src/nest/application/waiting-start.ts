// Reports a start that waits for a node, because a test runner gives up before the client does.
import { withEndpoints } from '@latchkey/text';
import { CORES } from '../../client-internals.js';
import { readSettings, type ConnectOptions } from '../../connect-options.js';
import { connect } from '../../connect.js';
import { LatchkeyError } from '../../errors/latchkey-error.js';
import type { Latchkey } from '../../latchkey.js';
import { nodeClock } from '../../node/node-clock.js';
import { warnOnce } from '../../options/option-warnings.js';

/** Below the 5 s after which Jest and Vitest fail a test. */
const WARN_AFTER_MS = 3_000;

/** Connects, and warns if that takes long. */
export function connectAtStart(options: ConnectOptions): Promise<Latchkey> {
  return warnIfWaiting(connect(options), () => readSettings(options).endpoints.join(', ')).catch((error: unknown) => {
    // Only an operator sees a failed start, and Nest 10 logs no other field.
    if (error instanceof LatchkeyError)
      Object.assign(error, {
        message: withEndpoints(error.message, error),
        stack: withEndpoints(error.stack ?? '', error),
      });
    throw error;
  });
}

/** Warns if `step` takes long while the client has no session, as can happen with `waitForCluster: false`. */
export function warnIfUnconnected<Result>(client: Latchkey, step: Promise<Result>): Promise<Result> {
  const core = CORES.get(client);
  return warnIfWaiting(step, () => (core?.session === null ? core.describeEndpoints() : null));
}

/** @param awaitedNodes returns null if the step waits for something else */
async function warnIfWaiting<Result>(step: Promise<Result>, awaitedNodes: () => string | null): Promise<Result> {
  const timer = nodeClock.setTimer(WARN_AFTER_MS, () => {
    const nodes = awaitedNodes();
    if (nodes === null) return;
    // Not Nest's logger: `Test.createTestingModule` drops its warnings, and `bufferLogs` holds them back.
    warnOnce(
      'LATCHKEY_WAITING_FOR_NODE',
      `the Nest application is waiting for a Latchkey node (${nodes}); start one, or import LatchkeyTestingModule in a test`,
    );
  });
  try {
    return await step;
  } finally {
    timer.cancel();
  }
}
