const LOCKS = ['apps/server/src/locks/locks.controller.test.ts'];
const PRECONDITIONS = ['apps/server/src/transport/http/preconditions/preconditions.test.ts'];
const SOCKET_API = ['test/e2e/socket-api/events.test.ts'];
const LOST_TOKENS = ['test/e2e/socket-api/lost-tokens.test.ts'];

/** Mistakes in the HTTP and Socket.IO APIs that give a lock two holders, or one that has gone. */
export const SERVER_MUTANTS = [
  {
    id: 'api-lock-shared-by-default',
    breaks: 'two clients hold a plain lock',
    file: 'apps/server/src/locks/acquire-request.ts',
    find: "? 'exclusive' :",
    replace: "? 'shared' :",
    tests: LOCKS,
  },
  {
    id: 'api-weight-dropped',
    breaks: 'a semaphore grants more than its permits',
    file: 'apps/server/src/locks/acquire-request.ts',
    find: 'weight: body.weight ?? undefined,',
    replace: '',
    tests: LOCKS,
  },
  {
    id: 'api-lock-delay-dropped',
    breaks: 'a successor starts while an expired holder may still write',
    file: 'apps/server/src/locks/acquire-request.ts',
    find: 'lockDelayMs: body.lockDelayMs ?? undefined,',
    replace: '',
    tests: LOCKS,
  },
  {
    id: 'http-release-ignores-caller',
    breaks: "one caller releases another's hold",
    file: 'apps/server/src/locks/locks.controller.ts',
    find: ', caller: caller ?? undefined',
    replace: '',
    tests: LOCKS,
  },
  {
    id: 'http-release-repeated',
    breaks: "a repeated release ends the lease's next hold",
    file: 'apps/server/src/locks/locks.controller.ts',
    find: ', { idempotencyKey });',
    replace: ');',
    tests: LOCKS,
  },
  {
    id: 'socket-release-ignores-caller',
    breaks: "one caller releases another's hold",
    file: 'apps/server/src/locks/locks.gateway.ts',
    find: ', caller: caller ?? undefined',
    replace: '',
    tests: SOCKET_API,
  },
  {
    id: 'http-eviction-ignores-token',
    breaks: 'If-Match with an old fencing token evicts the successor',
    file: 'apps/server/src/locks/conditional-release.ts',
    find: 'holders.find(({ fencingToken }) => allows(precondition, fencingToken))',
    replace: 'holders[0]',
    tests: PRECONDITIONS,
  },
  {
    id: 'http-eviction-not-atomic',
    breaks: 'a hold that began after the check of If-Match is evicted',
    file: 'apps/server/src/locks/conditional-release.ts',
    find: "{ range: { key }, target: 'createRevision', result: 'equal', operand: fencingToken },",
    replace: '',
    tests: PRECONDITIONS,
  },
  {
    id: 'http-put-ignores-revision',
    breaks: 'two compare-and-set writes both succeed',
    file: 'apps/server/src/kv/conditional-write.ts',
    find: '{ ...put, ifRevision }',
    replace: 'put',
    tests: PRECONDITIONS,
  },
  {
    id: 'http-keepalive-ignores-holding',
    breaks: 'an evicted holder is never told',
    file: 'apps/server/src/leases/leases.controller.ts',
    find: ', holding: holding ?? undefined',
    replace: '',
    tests: LOST_TOKENS,
  },
  {
    id: 'api-proclaim-not-atomic',
    breaks: 'a deposed leader is told that it still leads',
    file: 'apps/server/src/elections/elections.service.ts',
    find: 'if (!succeeded) throw notLeader();',
    replace: '',
    tests: LOCKS,
  },
];
