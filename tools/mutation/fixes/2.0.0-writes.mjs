const CHECK = 'libs/node-service/src/config/write-check/write-check.ts';
const TEST = 'test/e2e/live/write-check.test.ts';

/** Fixes of the writes of settings. */
export const FIXES_2_0_WRITES = [
  {
    id: 'write-ignores-a-rejection',
    breaks: 'a plain write stores a value that stops every new replica',
    file: CHECK,
    find: 'return isAsked ? null :',
    replace: 'return true ? null :',
    tests: [TEST, '--testNamePattern=whichever call'],
    undoes: { release: '2.0.0', fix: 'asks the running readers first' },
  },
  {
    id: 'check-misses-a-late-reporter',
    breaks: 'after an outage, a check passes a value that a late instance rejects',
    file: 'libs/node-service/src/config/rollouts/rollout-driver.ts',
    find: '!this.awaitsReturn(each, phase)',
    replace: 'true',
    tests: [TEST, '--testNamePattern=reports late'],
    undoes: { release: '2.0.0', fix: 'instances that report late' },
  },
  {
    id: 'writes-pass-each-other',
    breaks: 'two writes are stored that a service rejects together',
    file: 'libs/node-service/src/config/write-check/concurrent-writes.ts',
    find: 'byPlace(each, entry) < 0',
    replace: 'false',
    tests: ['test/e2e/live/concurrent-writes.test.ts', '--testNamePattern=12 writes'],
    undoes: { release: '2.0.0', fix: 'were invalid together' },
  },
  {
    id: 'promotion-ignores-later-write',
    breaks: 'a check stores a change that a later write has made invalid',
    file: 'libs/node-service/src/config/rollouts/promotion-check.ts',
    find: 'isOutdated ? await',
    replace: 'false ? await',
    tests: ['test/e2e/live/concurrent-writes.test.ts', '--testNamePattern=a later write'],
    undoes: { release: '2.0.0', fix: 'were invalid together' },
  },
  {
    id: 'sync-serves-mixed-map',
    breaks: 'a service gets old and new fields of a map that moves',
    file: 'apps/cli/src/sync/plan/folder-plan.ts',
    find: 'mixed.length > 0',
    replace: 'false',
    tests: ['test/e2e/sync-laws/served-states.test.ts', '--testNamePattern=moves a map'],
    undoes: { release: '2.0.0', fix: 'moves a map to another file' },
  },
  {
    id: 'undo-takes-back-mixed-revert',
    breaks: 'an undo brings back the value that a colleague has reverted',
    file: 'libs/node-service/src/config/undo/earlier-undos.ts',
    find: '!(yield* revertsPrevious(reader, steps))',
    replace: 'true',
    tests: ['test/e2e/live/second-undo.test.ts', '--testNamePattern=also edits'],
    undoes: { release: '2.0.0', fix: 'even beside other edits' },
  },
  {
    id: 'retry-replaces-later-write',
    breaks: 'in a failover, the retry of a write replaces a later one',
    file: 'libs/state-machine/src/apply/exactly-once.ts',
    find: 'follows !== 0 &&',
    replace: 'false &&',
    tests: ['libs/state-machine/src/apply/exactly-once-cache.test.ts', '--testNamePattern=the one that it follows'],
    undoes: { release: '2.0.0', fix: 'take effect in the order of its calls' },
  },
];
