const RENEWALS = { file: 'libs/node-service/src/leases/early-renewals/early-renewals.ts' };
const EFFECTS = { file: 'libs/state-machine/src/preview/command-effects.ts' };
const PREVIEW = {
  file: 'libs/state-machine/src/preview/lease-preview.ts',
  tests: ['libs/state-machine/src/preview/lease-preview.system.test.ts'],
};

/** Renewals during the load of a takeover. */
export const EARLY_RENEWAL_MUTANTS = [
  {
    id: 'early-renewal-unconfirmed',
    breaks: 'a loading process that has lost the claim renews leases',
    ...RENEWALS,
    find: 'await run.store.confirmClaim();',
    replace: '',
  },
  {
    id: 'early-renewal-joins-a-round',
    breaks: 'a renewal relies on a confirmation from before it arrived',
    ...RENEWALS,
    tests: ['libs/node-service/src/leases/early-renewals/early-renewals.test.ts'],
    find: 'run.nextRound = null;',
    replace: 'void run.nextRound?.then(() => (run.nextRound = null));',
  },
  {
    id: 'early-renewal-ignores-the-tail',
    breaks: 'a lease that has ended since the checkpoint is renewed',
    ...RENEWALS,
    find: 'for (const entry of tail)',
    replace: 'for (const entry of tail.slice(0, 0))',
  },
  {
    id: 'early-renewal-of-an-expired-lease',
    breaks: 'a lease whose expiry is in the log is renewed',
    ...EFFECTS,
    find: 'leaseExpire: changesLease,',
    replace: 'leaseExpire: none,',
  },
  {
    id: 'early-renewal-of-a-revoked-lease',
    breaks: 'a lease whose revocation is in the log is renewed',
    ...EFFECTS,
    find: 'leaseRevoke: changesLease,',
    replace: 'leaseRevoke: none,',
  },
  {
    id: 'early-renewal-of-a-shortened-lease',
    breaks: 'a client counts a full TTL, and the next leader only the recorded rest',
    ...EFFECTS,
    // No simulated lease is silent for the minute that a checkpoint takes with standbys.
    tests: PREVIEW.tests,
    find: 'leaseCheckpoint: executed,',
    replace: 'leaseCheckpoint: none,',
  },
  {
    id: 'early-extension-of-a-released-hold',
    breaks: 'a timed hold whose release is in the log is extended',
    ...EFFECTS,
    find: 'timedEnd: changesLease,',
    replace: 'timedEnd: none,',
  },
  {
    id: 'early-extension-by-any-ttl',
    breaks: 'a client counts a TTL that no leader knows of',
    ...RENEWALS,
    find: 'Math.min(leastMs, wantedMs ?? Infinity)',
    replace: 'wantedMs ?? leastMs',
  },
  {
    id: 'early-extension-of-a-forced-hold',
    breaks: 'a timed hold that has lost its key is extended',
    ...PREVIEW,
    find: ' || this.#mayLackItsKey(leaseId)',
    replace: '',
  },
  {
    id: 'early-extension-ignores-a-new-ttl',
    breaks: 'a timed hold is extended by a TTL that the log has shortened',
    ...PREVIEW,
    find: 'else if (ttlMs !== null) this.#mayGetTtl(leaseId, ttlMs);',
    replace: '',
  },
  {
    id: 'early-extension-forgets-a-shorter-one',
    breaks: 'a delayed request cuts an acknowledged extension short',
    file: 'apps/sdk/src/locks/timed/hold-state.ts',
    tests: ['apps/sdk/src/locks/timed/hold-state.test.ts'],
    find: 'Math.min(this.#unsettledTtlMs, ttlMs)',
    replace: 'ttlMs',
  },
  {
    id: 'renewals-wait-for-the-load',
    breaks: 'sessions end during a long load',
    ...RENEWALS,
    find: 'if (run === null || ttlMs === null)',
    replace: 'if (true)',
  },
];
