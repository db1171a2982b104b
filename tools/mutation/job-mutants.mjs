const PARTITIONS = ['apps/sdk/src/partitions/partitions.test.ts'];
const ASSIGNMENT = ['apps/sdk/src/partitions/assignment.test.ts'];
const ONCE = ['apps/sdk/src/once/run-once.test.ts'];
const CRON = ['apps/sdk/src/cron/cron-job.test.ts'];

/** Mistakes in partitions, `runOnce` and cron jobs. */
export const JOB_MUTANTS = [
  {
    id: 'partition-released-while-draining',
    breaks: 'a successor starts while the previous handler still works',
    file: 'apps/sdk/src/partitions/partition-runner.ts',
    find: 'await this.#work({ entry, signal: hold.signal });',
    replace: 'await untilAborted(this.#work({ entry, signal: hold.signal }), wanted);',
    tests: PARTITIONS,
  },
  {
    id: 'partition-save-not-fenced',
    breaks: "a former owner overwrites its successor's checkpoint",
    file: 'apps/sdk/src/partitions/checkpoint-writer.ts',
    find: 'compare: whileHeld(entry)',
    replace: 'compare: []',
    tests: PARTITIONS,
  },
  {
    id: 'retry-from-the-first-checkpoint',
    breaks: 'a handler that threw repeats the work that it had saved',
    file: 'apps/sdk/src/partitions/partition-runner.ts',
    find: 'checkpoint = await untilAborted(read(), signal);',
    replace: 'continue;',
    tests: PARTITIONS,
  },
  {
    id: 'release-before-the-last-save',
    breaks: 'a hand-over loses the checkpoint that was saved while draining',
    file: 'apps/sdk/src/partitions/partition-runner.ts',
    find: 'await untilAborted(this.#saved, hold.entry.signal);',
    replace: '',
    tests: PARTITIONS,
  },
  {
    id: 'shares-differ-by-two',
    breaks: 'the shares stay uneven',
    file: 'apps/sdk/src/partitions/assignment.ts',
    find: 'taker.names.length <= 1',
    replace: 'taker.names.length <= 2',
    tests: ASSIGNMENT,
  },
  {
    id: 'unsettled-member-takes-partitions',
    breaks: 'a newcomer in a crash loop interrupts the other members',
    file: 'apps/sdk/src/partitions/assignment.ts',
    find: 'shares.filter((share) => share.settled)',
    replace: 'shares',
    tests: ASSIGNMENT,
  },
  {
    id: 'count-changed-under-checkpoints',
    breaks: 'a checkpoint is applied to other keys than it was saved for',
    file: 'apps/sdk/src/partitions/count-guard.ts',
    find: '[keys.members, keys.state]',
    replace: '[keys.members]',
    tests: PARTITIONS,
  },
  {
    id: 'once-not-checked-under-the-lock',
    breaks: 'every waiter runs the function again',
    file: 'apps/sdk/src/once/run-once.ts',
    find: 'return skip(latest, options);',
    replace: 'skip(latest, options);',
    tests: ONCE,
  },
  {
    id: 'once-recorded-without-the-lock',
    breaks: 'a run that lost its lock counts as a success',
    file: 'apps/sdk/src/once/run-once.ts',
    find: '...whileHeld(entry)',
    replace: '',
    tests: ONCE,
  },
  {
    id: 'cron-repeats-a-claimed-fire-time',
    breaks: 'every replica runs each fire time',
    file: 'apps/sdk/src/cron/cron-scheduler.ts',
    find: 'claim.fireMs < dueMs ? 1',
    replace: 'claim.fireMs <= dueMs ? 1',
    tests: CRON,
  },
  {
    id: 'cron-catches-up-for-ever',
    breaks: 'a run that kills its process kills every replica',
    file: 'apps/sdk/src/cron/cron-scheduler.ts',
    find: 'run.attempt < MAX_ATTEMPTS',
    replace: 'true',
    tests: CRON,
  },
];
