const STALLED = ['libs/replica/src/snapshots/stalled-snapshots.test.ts'];
const OVERTAKEN = ['apps/sdk/src/cron/overtaken-requests.test.ts'];

/** Mistakes about what can happen during a wait. */
export const RACE_MUTANTS = [
  {
    id: 'unaccepted-snapshot-is-awaited',
    breaks: 'a transfer that its sender has given up holds up the next leader',
    file: 'libs/replica/src/snapshots/incoming-snapshot.ts',
    find: 'this.takenCount < 2',
    replace: 'this.stagedCount === 0',
    tests: STALLED,
  },
  {
    id: 'repeated-chunk-is-progress',
    breaks: 'a deaf former leader holds up a snapshot, and with it all writes',
    file: 'libs/replica/src/snapshots/incoming-snapshot.ts',
    find: 'if (!this.isRepeating) ',
    replace: '',
    tests: STALLED,
  },
  {
    id: 'waiting-snapshot-needs-a-repeat',
    breaks: "the next leader's snapshot begins only after its longest pause",
    file: 'libs/replica/src/snapshots/snapshot-receiver.ts',
    find: 'this.successor = { from, chunk, view };',
    replace: '',
    tests: STALLED,
  },
  {
    id: 'stalled-snapshot-outlasts-liveness',
    breaks: 'a stalled transfer stops writes for over ten election timeouts',
    file: 'libs/replica/src/limits.ts',
    find: 'SNAPSHOT_TAKEOVER_ELECTION_TIMEOUTS = 10',
    replace: 'SNAPSHOT_TAKEOVER_ELECTION_TIMEOUTS = 12',
    tests: STALLED,
  },
  {
    id: 'late-start-counts-as-crash',
    breaks: 'a start that is stored after its deadline shows as crashed, and uses up an attempt',
    file: 'apps/sdk/src/cron/run-record.ts',
    find: 'let mayStartLate = known === null;',
    replace: 'let mayStartLate = false;',
    tests: OVERTAKEN,
  },
  {
    id: 'compaction-fails-a-control',
    breaks: 'a caller that named no revision is told COMPACTED',
    file: 'libs/job-status/src/key-reader.ts',
    find: 'attempt === MAX_READ_TRIES',
    replace: 'true',
    tests: OVERTAKEN,
  },
  {
    id: 'lagging-watch-keeps-its-access',
    breaks: 'a watch that is behind goes on getting events after its grant was revoked',
    file: 'libs/node-service/src/watch/watch-hub.ts',
    find: 'this.access.add([...this.live.all(), ...this.behind]);',
    replace: 'this.access.add([...this.live.all()]);',
    tests: ['libs/node-service/src/watch/watch-hub-paced.test.ts'],
  },
  {
    id: 'sweep-deletes-a-new-record',
    breaks: 'runOnce runs twice',
    file: 'apps/sdk/src/once/expired-records.ts',
    find: ', { ifRevision: modRevision })',
    replace: ')',
    tests: ['apps/sdk/src/once/expired-records.test.ts'],
  },
];
