const ELECTION = { file: 'libs/node-service/src/standby/election.ts' };
const WATCH = { file: 'libs/node-service/src/standby/roster-watch.ts' };
const ON_POSTGRES = ['libs/storage-postgres/src/standby/postgres-roster.system.test.ts'];

/** Mistakes in the election of standbys. Those of the confirmed claim are in claim-mutants.mjs. */
export const STANDBY_MUTANTS = [
  {
    id: 'claim-from-any-owner',
    breaks: 'without compare-and-set, the loser of a takeover replaces the winner',
    ...ELECTION,
    find: 'await roster.claim(id, owner);',
    replace:
      'await roster.claim(id, owner); await this.refresh(); if (this.watch.view.owner !== id) await roster.claim(id, this.watch.view.owner);',
  },
  {
    id: 'postgres-claim-from-any-owner',
    breaks: 'without compare-and-set, the loser of a takeover replaces the winner',
    file: 'libs/storage-postgres/src/identity/store-claim.ts',
    find: "previousOwner === undefined ? 'owner'",
    replace: "true ? 'owner'",
    tests: ON_POSTGRES,
  },
  {
    id: 'slow-beat-cancelled',
    breaks: 'a process on a slow database loses its session, and then its claim',
    file: 'libs/storage-postgres/src/connection/overtaking.ts',
    find: 'if (isAnswered) return;',
    replace: 'connection.link.destroy();',
    tests: ON_POSTGRES,
  },
  {
    id: 'takeover-shortens-leases',
    breaks: 'a lease ends while its client still counts on the last renewal',
    file: 'libs/node-service/src/leases/lessor/lessor.ts',
    find: 'remainingMs: remainingTtlMs ?? ttlMs,',
    replace: 'remainingMs: remainingTtlMs ?? ttlMs / 4,',
  },
  {
    id: 'silent-owner-kept',
    breaks: 'a frozen process is never replaced',
    ...WATCH,
    find: 'this.isSilent(owner)',
    replace: 'false',
  },
  {
    id: 'ended-session-awaited',
    breaks: 'a crash takes as long to notice as a freeze',
    ...WATCH,
    find: 'mayReturn && pulse.silentMs',
    replace: 'pulse.silentMs',
  },
  {
    id: 'outage-held-against-the-owner',
    breaks: 'a restart of the database causes a takeover',
    ...WATCH,
    find: 'mayReturn && pulse.silentMs',
    replace: 'false && pulse.silentMs',
  },
  {
    id: 'timeout-taken-for-a-crash',
    breaks: 'an owner that reconnects to a slow database is replaced',
    ...WATCH,
    tests: ['libs/node-service/src/standby/roster-watch.test.ts'],
    find: ' || isDatabaseSlow',
    replace: '',
  },
  {
    id: 'load-taken-for-a-hang',
    breaks: 'processes take a large store from each other for ever',
    ...WATCH,
    find: "state === 'loading' ?",
    replace: 'false ?',
  },
  {
    id: 'slow-database-taken-for-a-hang',
    breaks: 'a slow database causes a takeover',
    file: 'libs/node-service/src/standby/heartbeat.ts',
    find: 'isLate ? null :',
    replace: 'this.hasFailed ? null : durationMs +',
  },
  {
    id: 'cut-off-owner-keeps-clients',
    breaks: 'clients wait at a process that has been replaced',
    ...ELECTION,
    find: 'reason !== null && (',
    replace: 'false && (',
  },
  {
    id: 'confirmations-take-turns',
    breaks: 'a renewal waits for four slow statements, and locks end',
    file: 'libs/replica/src/persistence/claim-checks.ts',
    find: 'this.confirmingCount > 0',
    replace: 'false',
  },
  {
    id: 'slow-vote-repeated',
    breaks: 'a sole voter on a slow database campaigns for ever',
    file: 'libs/raft/src/election/election.ts',
    find: 'if (isVoteInFlight(state))',
    replace: 'if (false)',
  },
  {
    id: 'slow-views-never-count',
    breaks: 'a dead owner is never replaced on a database that stays slow',
    file: 'libs/node-service/src/standby/heartbeat.ts',
    find: 'this.parts.onView(',
    replace: '(durationMs > BEAT_MS ? () => this.parts.onView(view, null, 0) : this.parts.onView)(',
  },
  {
    id: 'late-views-excuse-the-dead',
    breaks: 'a dead owner is not replaced while the delay of the database varies',
    ...WATCH,
    find: ' || stillMs >= FORGET_MS',
    replace: '',
    tests: ['libs/node-service/src/standby/roster-watch.test.ts'],
  },
  {
    id: 'replaced-node-not-stopped',
    breaks: 'a process that stands by again keeps its old node',
    ...ELECTION,
    find: 'void this.former?.node.stop();',
    replace: '',
  },
];
