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
];
