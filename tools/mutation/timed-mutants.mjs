const tests = [
  'apps/sdk/src/locks/timed',
  'libs/state-machine/src/locks/timed-holds.test.ts',
  'libs/node-service/src/leases/lease-time.test.ts',
];

export const TIMED_MUTANTS = [
  {
    id: 'hold-starts-while-waiting',
    breaks: 'waiting uses up the TTL, and a dead waiter outlasts its session',
    file: 'libs/state-machine/src/locks/lock-enter.ts',
    find: 'isFree ? grantHoldLease(context, command, request) : null',
    replace: 'grantHoldLease(context, command, request)',
    tests,
  },
  {
    id: 'extension-unconfirmed',
    breaks: 'an expiry or a checkpoint that follows an extension in the log undoes it',
    file: 'libs/node-service/src/leases/lease-time.ts',
    find: 'await leases.renew(id, () => reader.lease(id)?.ttlMs)',
    replace: '{ ttlMs: reader.lease(id)?.ttlMs ?? 0, remainingMs: reader.lease(id)?.ttlMs ?? 0 }',
    tests,
  },
  {
    id: 'late-extension-applied',
    breaks: 'a delayed copy of an extension shortens a later one',
    file: 'libs/state-machine/src/leases/lease-changes.ts',
    find: 'record.modRevision > unchangedSince',
    replace: 'false',
    tests,
  },
  {
    id: 'failover-hastens-holds',
    breaks: 'a new leader ends a timed hold early',
    file: 'libs/node-service/src/lessor/lessor.ts',
    find: 'isCheckpointed: remainingTtlMs !== null,',
    replace: 'isCheckpointed: remainingTtlMs !== null, ...(isHold && { remainingMs: 1 }),',
    tests,
  },
  {
    id: 'hold-signal-late',
    breaks: 'the next holder starts before the signal of a timed hold aborts',
    file: 'apps/sdk/src/locks/timed/hold-state.ts',
    find: 'leaseDeadlineMs(sentAtMs, remainingMs)',
    replace: 'sentAtMs + remainingMs + 500',
    tests,
  },
  {
    id: 'doubtful-hold-kept',
    breaks: 'an acquire that failed or was retried leaves a hold behind',
    file: 'apps/sdk/src/locks/timed/hold-attempts.ts',
    find: 'if (this.#mayHaveStarted) this.parts.discard(this.id);',
    replace: '',
    tests,
  },
  {
    id: 'hold-release-ignored',
    breaks: 'a release by id is acknowledged, and the hold stays',
    file: 'libs/state-machine/src/locks/timed-holds.ts',
    find: 'const left = queues.timedEntry(leaseId) !== null;',
    replace: 'const left = false;',
    tests,
  },
];
