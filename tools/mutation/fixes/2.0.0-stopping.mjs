const PROGRAMS = ['apps/sdk/src/shutdown/programs.test.ts'];
const KEEPS = { release: '2.0.0', fix: 'keep a lock until its function ends' };
const REJECTS = { release: '2.0.0', fix: 'whose lock was lost rejects' };

/** Fixes of stopping a client, and of a lost lock. */
export const FIXES_2_0_STOPPING = [
  {
    id: 'close-frees-running-locks',
    breaks: 'close() frees a lock under its function',
    file: 'apps/sdk/src/shutdown/client-shutdown.ts',
    find: 'if (!this.#isInUse()) return core.close(() => this.#deadlineMs);',
    replace: 'if (!this.#keepsHolds || !this.#isInUse()) return core.close(() => this.#deadlineMs);',
    tests: PROGRAMS,
    undoes: KEEPS,
  },
  {
    id: 'close-drops-queued-writes',
    breaks: 'close() rejects writes that wait for their turn, although the cluster answers',
    file: 'apps/sdk/src/requests/last-writes.ts',
    find: 'order.count() >= count',
    replace: 'true',
    tests: ['test/e2e/live/unawaited-writes.test.ts', '--testNamePattern=are all stored before'],
    undoes: { release: '2.0.0', fix: 'wait for writes that are still being answered' },
  },
  {
    id: 'timeout-frees-running-locks',
    breaks: "a shutdown's timeout frees a lock under its function",
    file: 'apps/sdk/src/shutdown/client-shutdown.ts',
    find: 'if (isNeeded()) return void this.#closeLater(isNeeded);',
    replace: '',
    tests: PROGRAMS,
    undoes: KEEPS,
  },
  {
    id: 'run-resolves-after-a-loss',
    breaks: 'a function that stopped at its signal counts as a success',
    file: 'apps/sdk/src/locks/lock-handle.ts',
    find: 'throw afterRun(loss, { result });',
    replace: 'return result;',
    tests: PROGRAMS,
    undoes: REJECTS,
  },
  {
    id: 'run-ignores-a-refused-release',
    breaks: 'work under a lock that was taken away unnoticed counts as a success',
    file: 'apps/sdk/src/locks/queue-client.ts',
    find: 'entry.releaseFailed(error);',
    replace: '',
    tests: ['apps/sdk/src/locks/interrupted-run.test.ts'],
    undoes: REJECTS,
  },
];
