const tests = ['test/simulator/copies/copies.isolated.test.ts'];
const VERDICT = { file: 'libs/replica/src/copies/verdict.ts', tests };
const ROLL_CALL = { file: 'libs/replica/src/copies/roll-call.ts', tests };
const IDENTITY = { file: 'apps/sdk/src/connection/cluster-identity.ts', tests };
const RISING = { tests: ['test/e2e/backup/rising-tokens.test.ts'] };
const UPGRADE = 'libs/node-service/src/cluster/upgrade';
const RESTORE_JUMP = { file: `${UPGRADE}/restore-jump.ts`, ...RISING };
const RENEW_STORE = 'apps/server/src/copies/renew-store.ts';
const CASES = { tests: ['test/simulator/copies/copy-watch.test.ts'] };
const WATCH = { file: 'libs/replica/src/copies/copy-watch.ts', tests };
const SIGNS = { file: 'libs/replica/src/copies/signs.ts', tests };

const NOTICED = { release: '0.6.0', fix: 'Processes on one Postgres notice a copy of the database.' };
const REPEATED = {
  release: '0.7.0',
  fix: 'a disk snapshot or a restore on Neon issued fencing tokens again',
};
const FALLING = { release: '0.8.0', fix: 'Fencing tokens could fall or repeat' };
const HELD = { release: '0.9.0', fix: 'Fencing tokens could fall after a restore' };

/** Mistakes about a database that has been restarted, replaced or copied. */
export const COPY_MUTANTS = [
  {
    id: 'new-run-goes-unnoticed',
    breaks: "a copy of the server's files issues tokens again",
    undoes: REPEATED,
    ...SIGNS,
    find: "origin.place === place ? 'none' : 'run'",
    replace: "'none'",
  },
  {
    id: 'place-omits-the-run',
    breaks: "Postgres names the same place for a copy of the server's files",
    undoes: REPEATED,
    file: 'libs/storage-postgres/src/copies/fingerprint.ts',
    tests: ['test/e2e/standby/copies/copied-files.test.ts'],
    find: '${RUN}, ',
    replace: '',
  },
  {
    id: 'owner-reconnects-to-a-copy',
    breaks: 'the active process goes on without a jump',
    undoes: REPEATED,
    ...WATCH,
    ...CASES,
    find: 'if (verdict.raisesTokens) throw',
    replace: 'if (verdict.endsLeases) throw',
  },
  {
    id: 'restored-tables-taken-for-a-restart',
    breaks: 'a restored dump keeps its locks and its history id',
    undoes: NOTICED,
    ...SIGNS,
    find: "return 'tables';",
    replace: "return 'run';",
  },
  {
    id: 'failover-taken-for-a-restart',
    breaks: 'a stale replica keeps its locks',
    undoes: NOTICED,
    ...SIGNS,
    find: "return 'server';",
    replace: "return 'run';",
  },
  {
    id: 'witness-keeps-a-loss-to-itself',
    breaks: 'a process that has seen more vouches for a copy',
    undoes: NOTICED,
    ...WATCH,
    find: '      await declareCopy(session, facts);',
    replace: '',
  },
  {
    id: 'same-fingerprints-taken-for-proof',
    breaks: "a copy of the server's files issues tokens again",
    undoes: REPEATED,
    ...VERDICT,
    find: "(change === 'run' && isVouchedFor)",
    replace: "change === 'run'",
  },
  {
    id: 'watched-restart-raises-tokens',
    breaks: 'every restart of Postgres makes the tokens jump',
    ...VERDICT,
    find: "(change === 'run' && isVouchedFor)",
    replace: 'false',
  },
  {
    id: 'jump-ends-leases',
    breaks: 'a restart that nobody has watched ends all locks',
    ...VERDICT,
    find: '(isCopy && !isVouchedFor)',
    replace: '!isContinuous',
  },
  {
    id: 'standby-vouches-for-the-dead',
    breaks: 'a failover that takes the active process along keeps locks and tokens that it may have lost',
    ...VERDICT,
    find: "witnesses === 'all' || witnesses === 'sole'",
    replace: "witnesses !== 'none'",
  },
  {
    id: 'survivor-renames-history',
    breaks: 'a released client skips the survivor of a failover as another cluster',
    ...VERDICT,
    find: "(isCopy && witnesses === 'none')",
    replace: '(isCopy && !isVouchedFor)',
  },
  {
    id: 'clone-keeps-history-id',
    breaks: 'a client of production uses a staging clone',
    ...VERDICT,
    find: "(isCopy && witnesses === 'none')",
    replace: 'false',
  },
  {
    id: 'roll-call-trusts-the-copy',
    breaks: 'a process that the copy does not list has served unnoticed',
    ...ROLL_CALL,
    tests: ['libs/replica/src/copies/roll-call.test.ts'],
    find: '[...peers, ...this.listed.keys()]',
    replace: '[...this.listed.keys()]',
  },
  {
    id: 'copied-report-counts',
    breaks: 'a dead process vouches through the entry that was copied with the database',
    ...ROLL_CALL,
    find: 'entry?.report?.place === this.place',
    replace: 'entry?.report !== undefined',
  },
  {
    id: 'watch-crosses-a-gap',
    breaks: 'a client that has seen more than a copy holds keeps its stale settings',
    file: 'libs/state-machine/src/mvcc/past-reads.ts',
    find: 'refuseSkipped(gaps, fromRevision - 1)',
    replace: 'null',
    tests,
  },
  {
    id: 'client-ignores-lineage',
    breaks: 'a client skips the new history of its own cluster',
    ...IDENTITY,
    find: ' && !this.#isSuccessor(historyId, lineage)',
    replace: '',
  },
  {
    id: 'client-follows-any-lineage',
    breaks: 'a client of production uses a staging clone',
    ...IDENTITY,
    find: ' && lineage === this.#lineage',
    replace: '',
  },
  {
    id: 'restore-ignores-clock',
    breaks: 'a restore issues tokens below those of a jump since its backup',
    undoes: FALLING,
    ...RESTORE_JUMP,
    find: 'return revision(byClock);',
    replace: 'return reader.revision;',
  },
  {
    id: 'restore-passes-clock',
    breaks: 'a restored cluster has larger tokens than the next one',
    file: 'libs/state-machine/src/checkpoint/raise-revisions.ts',
    ...RISING,
    find: '? nearClock : Infinity',
    replace: '? Infinity : Infinity',
  },
  {
    id: 'fast-restore-costs-weeks',
    breaks: 'a restore on a fast machine has larger tokens than the next one',
    ...RESTORE_JUMP,
    find: 'Math.min(step, RESTORE_REVISION_STEP)',
    replace: 'RESTORE_REVISION_STEP',
  },
  {
    id: 'held-restore-ignores-clock',
    breaks: 'a restored cluster that is held below version 9 issues tokens below those of a jump since its backup',
    undoes: HELD,
    file: 'libs/state-machine/src/checkpoint/raise-revisions.ts',
    tests: ['libs/state-machine/src/checkpoint/raise-revisions.test.ts'],
    find: 'Math.max(stepped, present)',
    replace: 'stepped',
  },
  {
    id: 'restored-node-serves-early',
    breaks: 'a write that waits for the first leader precedes the jump',
    file: `${UPGRADE}/serving-barrier.ts`,
    ...RISING,
    find: 'return this.waiting;',
    replace: 'return null;',
  },
  {
    id: 'absent-member-prevents-jump',
    breaks: 'a restored majority does not serve',
    file: `${UPGRADE}/version-floor.ts`,
    ...RISING,
    find: '?? Infinity) < this.version;\n    return replica.status().connectedPeers',
    replace: '?? 0) < this.version;\n    return replica.status().membership.voters',
  },
  {
    id: 'restored-writes-count-as-unissued',
    breaks: 'standbys with a slow clock lower the revision of a restored backup',
    file: RENEW_STORE,
    ...RISING,
    find: 'Math.max(lastWritten, highestIssued(meta, durable))',
    replace: 'highestIssued(meta, durable)',
  },
  {
    id: 'copy-ends-timed-holds',
    breaks: 'a rival gets a timed lock after a failover that has lost nothing',
    undoes: { release: '0.8.0', fix: 'After the promotion of a replica, a rival could get a timed lock early.' },
    file: RENEW_STORE,
    tests: ['test/e2e/backup/copied-holds.test.ts'],
    find: 'keepsTimedHolds: true',
    replace: 'keepsTimedHolds: false',
  },
  {
    id: 'copy-keeps-sessions',
    breaks: 'a client renews its session on a copy that lacks its locks',
    file: 'libs/state-machine/src/checkpoint/new-cluster-rows.ts',
    tests: ['libs/state-machine/src/locks/timed-holds.test.ts'],
    find: ' && decodeLeaseValue(row.value).isHold === true',
    replace: '',
  },
  {
    id: 'older-store-loses-history',
    breaks: 'an upgrade after a crash compacts the history of all keys',
    undoes: { release: '0.8.0', fix: 'An upgrade from a killed 0.6 process' },
    file: RENEW_STORE,
    tests: ['test/simulator/copies/store-repairs.test.ts'],
    find: 'hasBegun && !verdict.endsLeases',
    replace: 'hasBegun && cluster.clusterVersion >= 9 && !verdict.endsLeases',
  },
];
