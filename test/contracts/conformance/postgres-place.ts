import { nodeId } from '@latchkey/raft';
import type { LogStore } from '@latchkey/replica';
import { createPostgresStores } from '@latchkey/storage-postgres';
import { createDatabase, endSessions } from '../../support/postgres.js';
import { TcpProxy } from '../../support/tcp-proxy.js';

/** `sessionsEnded`: before the next call. A number: the connections are cut in front of that reply, counted from the interruption. */
export type Interruption = 'sessionsEnded' | number;

/** An empty database, as the conformance checks want it. */
export async function postgresPlace(interruption: Interruption = 'sessionsEnded') {
  const url = new URL(await createDatabase());
  const proxy = interruption === 'sessionsEnded' ? null : await TcpProxy.into(url);
  return {
    url: url.href,
    open: async () => createPostgresStores({ nodeId: nodeId('n1'), clusterId: 'conformance', url: url.href }),
    dispose: async () => proxy?.[Symbol.asyncDispose](),
    interruptNext: async () => {
      let replies = 0;
      if (proxy === null) return endSessions(url.href);
      proxy.loseReplies(() => {
        if (++replies !== interruption) return false;
        // After a slow load, the reply may be for the connection that has watched it. The next call must still fail.
        proxy.cut();
        return true;
      });
    },
  };
}

/** Each store reaches the database through a proxy of its own. */
export async function delayablePostgresPlace() {
  const direct = await createDatabase();
  const proxies = new Map<LogStore, TcpProxy>();
  return {
    open: async () => {
      const url = new URL(direct);
      const proxy = await TcpProxy.into(url);
      const { logStore } = createPostgresStores({ nodeId: nodeId('n1'), clusterId: 'conformance', url: url.href });
      proxies.set(logStore, proxy);
      return logStore;
    },
    delayResponses: (store: LogStore, delay: () => Promise<void>) => proxies.get(store)?.delayReplies(delay),
    dispose: async () => void (await Promise.all([...proxies.values()].map((proxy) => proxy[Symbol.asyncDispose]()))),
  };
}
