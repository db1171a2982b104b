import { fileURLToPath } from 'node:url';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { dataDirectory, type DataDirectory } from './data-directory.js';
import { SupervisedNode } from './supervised-node.js';

const FAKE_NODE = fileURLToPath(new URL('./test-support/fake-node.mjs', import.meta.url));
const LIMIT_MS = 60_000;

let data: DataDirectory;
beforeEach(() => {
  data = dataDirectory(scratchDirectory());
});

/** Its database has another password at each start that `passwords` names. */
function nodeWith(passwords: readonly string[]) {
  const startedWith: (string | null)[] = [];
  const notices: string[] = [];
  let starts = 0;
  let endDatabase = (): void => undefined;
  const node = new SupervisedNode({
    description: {
      id: 'n1',
      peerUrl: 'http://127.0.0.1:1',
      peerListen: { host: '127.0.0.1', port: 1 },
      client: { host: '127.0.0.1', port: 0 },
      databaseUrl: null,
      join: false,
      settings: {},
    },
    storage: 'postgres',
    data,
    serverEntry: FAKE_NODE,
    startDatabase: ({ port = 5_000 }) => {
      const url = `postgres://latchkey:${passwords[starts++]}@127.0.0.1:${port}/postgres`;
      const exited = new Promise<void>((resolve) => {
        endDatabase = resolve;
      });
      return Promise.resolve({ url, port, pid: process.pid, exited, stop: () => Promise.resolve() });
    },
    environment: (databaseUrl) => {
      startedWith.push(databaseUrl === null ? null : new URL(databaseUrl).password);
      return { LATCHKEY_CLIENT_HOST: '127.0.0.1', LATCHKEY_CLIENT_PORT: '0', LATCHKEY_NODE_ID: 'n1' };
    },
    events: { changed: () => undefined, notice: (_id, { message }) => notices.push(message), died: () => undefined },
  });
  const databaseStarts = () => starts;
  return { node, startedWith, notices, databaseStarts, endDatabase: () => endDatabase() };
}

async function stop(node: SupervisedNode): Promise<void> {
  await node.stopServer();
  await node.stopDatabase();
}

describe('a node whose database ends and is started again', () => {
  it('is started again, too, where the data was removed: the new database does not know its password', async () => {
    const { node, startedWith, notices, endDatabase } = nodeWith(['first', 'second']);
    await node.start();
    endDatabase();
    await vi.waitUntil(() => startedWith.length === 2, { timeout: LIMIT_MS });
    expect(startedWith).toEqual(['first', 'second']);
    expect(notices).toContainEqual(expect.stringContaining('its database was replaced'));
    await stop(node);
  });

  it('runs on where the data is the same', async () => {
    const { node, startedWith, databaseStarts, endDatabase } = nodeWith(['same', 'same']);
    await node.start();
    const before = node.state.process;
    endDatabase();
    await vi.waitUntil(() => databaseStarts() === 2 && node.state.postgres !== null, { timeout: LIMIT_MS });
    expect([startedWith, node.state.process]).toEqual([['same'], before]);
    await stop(node);
  });
});
