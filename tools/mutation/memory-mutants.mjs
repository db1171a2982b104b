const UNBOUNDED = "a node's memory grows without a bound";
const LOG = ['libs/raft/src/log/raft-log-memory.isolated.test.ts'];
const LOCKS = ['libs/state-machine/src/locks/locks-memory.isolated.test.ts'];

/** Leaks, which change no result. */
export const MEMORY_MUTANTS = [
  {
    id: 'log-keeps-compacted-slots',
    breaks: UNBOUNDED,
    file: 'libs/raft/src/log/raft-log.ts',
    find: 'this.start * 2',
    replace: 'this.start / 2',
    tests: LOG,
  },
  {
    id: 'log-keeps-compacted-entries',
    breaks: 'compacted entries stay in memory, beyond the limit on their size',
    file: 'libs/raft/src/log/raft-log.ts',
    find: 'offset < start',
    replace: 'false',
    tests: LOG,
  },
  {
    id: 'history-keeps-every-name',
    breaks: UNBOUNDED,
    file: 'libs/state-machine/src/locks/lock-history.ts',
    find: 'links.length === 0',
    replace: 'false',
    tests: LOCKS,
  },
  {
    id: 'nested-waits-keep-every-token',
    breaks: UNBOUNDED,
    file: 'libs/state-machine/src/locks/nested-waits.ts',
    find: 'requests?.size === 0',
    replace: 'false',
    tests: LOCKS,
  },
  {
    id: 'queues-stay-frozen',
    breaks: UNBOUNDED,
    file: 'libs/state-machine/src/locks/queues.ts',
    find: '    this.#frozen = null;\n',
    replace: '',
    tests: LOCKS,
  },
  {
    id: 'known-leases-without-limit',
    breaks: UNBOUNDED,
    file: 'libs/node-service/src/leases/lessor/lease-client.ts',
    find: 'this.livesUntilMs.size >= MAX_KNOWN_LEASES',
    replace: 'false',
    tests: ['libs/node-service/src/leases/lessor/lease-client.test.ts'],
  },
];
