const tests = ['test/raft/simulation/early-renewals.deep.test.ts'];
const RENEWALS = { file: 'libs/node-service/src/early-renewals/early-renewals.ts', tests };
const EFFECTS = { file: 'libs/state-machine/src/preview/command-effects.ts', tests };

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
    tests: ['libs/node-service/src/early-renewals/early-renewals.test.ts'],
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
    find: 'leaseCheckpoint: executed,',
    replace: 'leaseCheckpoint: none,',
  },
  {
    id: 'renewals-wait-for-the-load',
    breaks: 'sessions end during a long load',
    ...RENEWALS,
    find: 'if (run === null || ttlMs === null)',
    replace: 'if (true)',
  },
];
