const SIMULATED = ['test/simulator/slow-networks.test.ts'];
const SDK = ['apps/sdk/src/connection/slow-network.test.ts'];

/** Mistakes that take something slow for dead. */
export const SLOW_NETWORK_MUTANTS = [
  {
    id: 'slow-attempt-cancelled',
    breaks: 'a client never connects if that takes over a second',
    file: 'apps/sdk/src/connection/endpoint-dialler.ts',
    find: 'this.#slow.add(endpoint, attempt);',
    replace: 'attempt.close();',
    tests: SIMULATED,
  },
  {
    id: 'oldest-attempt-abandoned',
    breaks: 'newer attempts displace the one that would finish first',
    file: 'libs/network/src/slow-attempts.ts',
    find: 'const [, ...newer] =',
    replace: 'const newer =',
    tests: SDK,
  },
  {
    id: 'late-probe-closes-connection',
    breaks: 'requests fail when the round trip grows',
    file: 'apps/sdk/src/connection/liveness-probe.ts',
    find: 'this.parts.late(true);',
    replace: 'this.parts.dead();',
    tests: SIMULATED,
  },
  {
    id: 'partial-response-is-silence',
    breaks: 'a large value never crosses a narrow link in time',
    file: 'apps/sdk/src/connection/liveness-probe.ts',
    find: 'receivedBytes !== this.#receivedBytes',
    replace: 'false',
    tests: SIMULATED,
  },
  {
    id: 'slow-renewal-closes-connection',
    breaks: 'a delay of a quarter of the TTL costs a lock',
    file: 'apps/sdk/src/session/lease-renewer.ts',
    find: "seekOther('a lease renewal timed out'",
    replace: "failOver('a lease renewal timed out'",
    tests: SIMULATED,
  },
  {
    id: 'leader-ignores-transfer',
    breaks: 'a large entry deposes the leader',
    file: 'libs/raft/src/election/peer-connection.ts',
    find: 'if (progress !== undefined) progress.heardAtMs = state.nowMs;',
    replace: '',
    tests: SIMULATED,
  },
  {
    id: 'follower-ignores-transfer',
    breaks: 'a large entry starts an election',
    file: 'libs/raft/src/election/peer-connection.ts',
    find: 'state.leaderHeardAtMs = state.nowMs;\n  resetElectionTimer(state);',
    replace: '',
    tests: SIMULATED,
  },
  {
    id: 'chunk-in-flight-repeated',
    breaks: 'copies of chunks fill a narrow link',
    file: 'libs/replica/src/snapshots/snapshot-transfers.ts',
    find: 'this.sender?.transferring(peer);',
    replace: '',
    tests: SIMULATED,
  },
];
