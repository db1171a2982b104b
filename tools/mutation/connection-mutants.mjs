const ADDRESSES = 'test/e2e/cluster/remembered-addresses.isolated.test.ts';
const UPLOADS = 'apps/server/src/connections/uploads/message-uploads.isolated.system.test.ts';
const OTHER_CLUSTER = { release: '0.9.0', fix: 'A remembered address could lead to another cluster' };
const MEMORY = { release: '0.9.0', fix: "A client could make a node's memory grow" };

/** Mistakes about who is at the other end of a connection, and about what that end may cost. */
export const CONNECTION_MUTANTS = [
  {
    id: 'remembered-address-is-trusted',
    breaks: 'a client reads the settings of another cluster',
    file: 'apps/sdk/src/connection/node-connection.ts',
    find: 'this.hasOpened ? undefined : this.#connection?.confirmation',
    replace: 'undefined',
    tests: [ADDRESSES, '--testNamePattern=stays with its cluster'],
    undoes: OTHER_CLUSTER,
  },
  {
    id: 'token-goes-to-a-remembered-address',
    breaks: 'another host receives the token',
    file: 'apps/sdk/src/node/socket-connector.ts',
    find: '!sendsPlainToken',
    replace: 'true',
    tests: [ADDRESSES, '--testNamePattern=sends no token'],
    undoes: OTHER_CLUSTER,
  },
  {
    id: 'cli-uses-a-remembered-address',
    breaks: 'a command runs on another cluster',
    file: 'libs/network/src/connect-steps.ts',
    find: 'usesRemembered = false',
    replace: 'usesRemembered = true',
    tests: [ADDRESSES, '--testNamePattern=lets the CLI'],
    undoes: OTHER_CLUSTER,
  },
  {
    id: 'database-at-a-remembered-address',
    breaks: 'a node logs in to another database server',
    file: 'libs/storage-postgres/src/connection/link/open-socket.ts',
    find: 'inUse.has(address)',
    replace: 'true',
    tests: [
      'libs/storage-postgres/src/connection/link/database-link.system.test.ts',
      '--testNamePattern=is awaited once',
    ],
    undoes: OTHER_CLUSTER,
  },
  {
    id: 'message-may-drip-for-ever',
    breaks: 'a message that never ends keeps its memory',
    file: 'apps/server/src/connections/uploads/message-uploads.ts',
    find: 'limitArrival(socket, () => webSocket.terminate())',
    replace: 'undefined',
    tests: [UPLOADS, '--testNamePattern=client wire.*overdue'],
    undoes: MEMORY,
  },
  {
    id: 'message-keeps-every-part',
    breaks: 'each byte of a message costs hundreds',
    file: 'apps/server/src/connections/uploads/message-uploads.ts',
    find: 'partsOf(webSocket).forEach(joinSmallParts)',
    replace: 'partsOf(webSocket)',
    tests: [UPLOADS, '--testNamePattern=client wire.*no object'],
    undoes: MEMORY,
  },
  {
    id: 'unread-pongs-pile-up',
    breaks: "pings fill a node's memory with pongs",
    file: 'apps/server/src/connections/uploads/message-uploads.ts',
    find: 'limitUnreadPongs(webSocket, MAX_UNREAD_PONGS)',
    replace: 'limitUnreadPongs(webSocket, 0)',
    tests: [UPLOADS, '--testNamePattern=client wire.*reads no pongs'],
    undoes: MEMORY,
  },
];
