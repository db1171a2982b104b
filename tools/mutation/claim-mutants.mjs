const READS = { file: 'libs/raft/src/reads.ts', tests: ['libs/raft/src/sole-voter-reads.test.ts'] };
const CHECKS = {
  file: 'libs/replica/src/persistence/claim-checks.ts',
  tests: ['libs/replica/src/persistence/claim-checks.test.ts'],
};
const STALE = 'a replaced process serves reads and renews leases (FAILURE-MODES 33)';

/** Mistakes in how a sole voter confirms its claim of the store. */
export const CLAIM_MUTANTS = [
  {
    id: 'sole-voter-trusts-itself',
    breaks: STALE,
    ...READS,
    find: "round.claim !== 'confirmed' && isQuorumByItself(state)",
    replace: 'false',
    undoes: { release: '0.6.0', fix: 'went on serving reads and renewing leases' },
  },
  {
    id: 'sole-voter-renews-unconfirmed',
    breaks: 'two clients hold a lock, one at each process (FAILURE-MODES 33)',
    file: 'libs/replica/src/driver/driven-replica.ts',
    find: 'return confirmLeadership(',
    replace:
      "return this.status().role === 'leader' && this.status().progress.length === 0 ? Promise.resolve() : confirmLeadership(",
    tests: CHECKS.tests,
    undoes: { release: '0.6.0', fix: 'went on serving reads and renewing leases' },
  },
  {
    id: 'learner-replaces-the-store',
    breaks: STALE,
    ...READS,
    find: "round.claim !== 'confirmed' && isQuorumByItself(state)",
    replace: "round.claim !== 'confirmed' && leader.progress.size === 0",
  },
  {
    id: 'read-joins-a-running-confirmation',
    breaks: 'a read relies on a confirmation from before it arrived (FAILURE-MODES 22)',
    ...READS,
    find: "leader.readRound.claim = 'confirmed';",
    replace: "leader.readRound.claim = 'confirmed'; leader.readRound.readers.push(...leader.waitingReads.splice(0));",
  },
  {
    id: 'confirmation-serves-later-rounds',
    breaks: 'a read relies on a confirmation from before it arrived (FAILURE-MODES 22)',
    ...READS,
    find: 'earlier.round > round',
    replace: 'false',
  },
  {
    id: 'confirmation-of-another-term',
    breaks: 'a read relies on a confirmation from before it arrived (FAILURE-MODES 22)',
    ...READS,
    find: 'term !== state.currentTerm || ',
    replace: '',
  },
  {
    id: 'claim-not-awaited',
    breaks: STALE,
    ...CHECKS,
    find: 'await logStore.confirmClaim?.();',
    replace: 'logStore.confirmClaim?.().catch(() => undefined);',
  },
  {
    id: 'older-plug-in-not-asked',
    breaks: STALE,
    ...CHECKS,
    find: 'return this.queueEmptyWrite(onConfirmed);',
    replace: 'return onConfirmed();',
  },
  {
    id: 'write-waits-behind-idle-check',
    breaks: 'a write to an idle node waits for the next heartbeat',
    ...CHECKS,
    find: 'behind it.\n        this.options.persists.startNext();',
    replace: 'behind it.',
  },
  {
    id: 'postgres-confirms-any-epoch',
    breaks: STALE,
    file: 'libs/storage-postgres/src/log/log-writer.ts',
    find: 'ctid = $2::tid AND epoch = $1',
    replace: 'ctid = $2::tid AND epoch >= $1',
    tests: ['libs/storage-postgres/src/postgres-log-store-claim.system.test.ts'],
  },
  {
    id: 'spare-connection-confirms-any-owner',
    breaks: STALE,
    file: 'libs/storage-postgres/src/identity/spare-confirmation.ts',
    find: 'return rowCount === 1;',
    replace: 'return true;',
    tests: ['libs/storage-postgres/src/postgres-log-store-claim.system.test.ts'],
  },
  {
    id: 'embedded-store-confirms-unread',
    breaks: STALE,
    file: 'libs/storage-lmdb/src/log/lmdb-log-store.ts',
    find: '{\n    this.directory.owned();',
    replace: '{',
    tests: ['test/contracts/conformance/lmdb-stores.isolated.test.ts'],
  },
  {
    id: 'key-value-store-confirms-unread',
    breaks: STALE,
    file: 'libs/storage-key-value/src/log-store.ts',
    find: 'await this.store.head();',
    replace: '',
    tests: ['test/contracts/conformance/key-value-stores.test.ts'],
  },
];
