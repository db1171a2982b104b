import { mkdirSync, mkdtempSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { startEmbeddedPostgres } from '../postgres/embedded-postgres.js';
import { findFreePort } from '../postgres/free-port.js';
import type { StorageKind } from '../cluster/cluster-description.js';
import type { Environment } from '../cluster/node-environment.js';
import { readClusterFile } from '../cluster/cluster-file.js';
import { planCluster, writeClusterFile } from './cluster-plan.js';
import { ClusterSupervisor } from './cluster-supervisor.js';
import { viewCluster, waitForCluster } from './cluster-view.js';
import { dataDirectory, postgresDirectory, type DataDirectory } from './data-directory.js';
import type { DatabaseStarter } from './embedded-database.js';
import { isRunning } from './process-identity.js';

const FAKE_NODE = fileURLToPath(new URL('./test-support/fake-node.mjs', import.meta.url));
const LIMIT_MS = 10_000;
/** Making real databases and recovering one, on a busy machine. */
const POSTGRES_LIMIT_MS = 60_000;
const NODE_COUNT = 2;

let data: DataDirectory;
let supervisor: ClusterSupervisor | null = null;
beforeEach(() => {
  data = dataDirectory(mkdtempSync(join(tmpdir(), 'latchkey-up-')));
});
afterEach(async () => {
  await supervisor?.stop();
  supervisor = null;
  rmSync(data.root, { recursive: true });
});

type Happening = { readonly order: string[]; readonly died: [string, number | null][] };

/** No database runs; what counts here is when it is started and stopped. */
function fakeDatabases({ order }: Happening): DatabaseStarter {
  return ({ dataDirectory: directory, port = 5_000 }) => {
    const id = directory.split('/').at(-2) ?? '';
    order.push(`start database ${id}`);
    const stop = (): Promise<void> => {
      order.push(`stop database ${id}`);
      return Promise.resolve();
    };
    const exited = new Promise<void>(() => undefined);
    return Promise.resolve({ url: `postgres://fake/${id}`, port, pid: process.pid, exited, stop });
  };
}

type SuperviseOptions = {
  readonly nodeCount?: number;
  readonly notices?: string[];
  /** By node id. They are not written to the cluster file. */
  readonly settings?: Readonly<Record<string, Record<string, string>>>;
};

async function supervise(
  storage: StorageKind,
  environment: Environment = {},
  startDatabase?: DatabaseStarter,
  { nodeCount = NODE_COUNT, notices = [], settings = {} }: SuperviseOptions = {},
): Promise<{ supervisor: ClusterSupervisor; happening: Happening }> {
  const happening: Happening = { order: [], died: [] };
  const description = planCluster(data, { nodeCount, storage, clientPort: 1, peerPort: 1 });
  writeClusterFile(data, description);
  const nodes = await Promise.all(
    description.nodes.map(async (node) => ({
      ...node,
      settings: settings[node.id] ?? node.settings,
      client: { host: '127.0.0.1', port: await findFreePort() },
    })),
  );
  supervisor = new ClusterSupervisor({
    data,
    description: { ...description, nodes },
    serverEntry: FAKE_NODE,
    startDatabase: startDatabase ?? fakeDatabases(happening),
    environment: { PATH: process.env['PATH'], ...environment },
    onNotice: (id, { message }) => notices.push(`${id}: ${message}`),
    onDied: ({ id, exit, restartInMs }) => {
      happening.order.push(`${id} died by ${exit.signal ?? exit.code}`);
      happening.died.push([id, restartInMs]);
    },
  });
  return { supervisor, happening };
}

function writtenClusterId(): string {
  return readClusterFile(data.clusterFile).clusterId;
}

async function startAndWait(started: ClusterSupervisor): Promise<void> {
  await untilServing(started);
  started.startCompleted();
}

async function untilServing(started: ClusterSupervisor): Promise<void> {
  await started.start();
  const endpoints = started.states.map((node) => ({ id: node.id, url: node.clientUrl }));
  const clusterId = writtenClusterId();
  const awaited = { clusterId, endpoints: () => endpoints, patienceMs: LIMIT_MS, onWaiting: () => undefined };
  expect(await waitForCluster(awaited, AbortSignal.timeout(LIMIT_MS))).toMatchObject({ leaderId: 'n1' });
}

function writtenState(): { readonly nodes: readonly { readonly process: { readonly pid: number } | null }[] } {
  return JSON.parse(readFileSync(data.stateFile, 'utf8')) as ReturnType<typeof writtenState>;
}

function pidOf(started: ClusterSupervisor, at: number): number {
  return started.states[at]?.process?.pid ?? 0;
}

describe('a supervised cluster', () => {
  it('gives each node its own database, and writes down what runs', async () => {
    const { supervisor: started } = await supervise('postgres');
    await startAndWait(started);
    const answer = await fetch(`${started.states[1]?.clientUrl ?? ''}/v1/status`);
    const { environment } = (await answer.json()) as { readonly environment: Record<string, string> };
    expect(environment['LATCHKEY_DATABASE_URL']).toBe('postgres://fake/n2');
    expect(writtenState().nodes.map((node) => node.process?.pid)).toEqual([pidOf(started, 0), pidOf(started, 1)]);
  });

  it('does not take a stranger that answers on its ports for its own', async () => {
    const { supervisor: started } = await supervise('memory');
    await startAndWait(started);
    const endpoints = started.states.map((node) => ({ id: node.id, url: node.clientUrl }));
    const view = await viewCluster({ clusterId: 'another-cluster' }, endpoints);
    expect(view).toEqual({
      leaderId: null,
      nodes: new Map([
        ['n1', null],
        ['n2', null],
      ]),
    });
  });

  it('stops every node before any database, and leaves no process', async () => {
    const { supervisor: started, happening } = await supervise('postgres');
    await startAndWait(started);
    const identities = started.states.flatMap((node) => (node.process === null ? [] : [node.process]));
    expect(identities).toHaveLength(NODE_COUNT);
    await started.stop();
    expect(identities.filter(isRunning)).toEqual([]);
    expect(happening.order.slice(-NODE_COUNT).toSorted()).toEqual(['stop database n1', 'stop database n2']);
    expect(() => writtenState()).toThrow(/ENOENT/);
  });

  it('starts a node again that died, as a new process on the same database', async () => {
    const { supervisor: started, happening } = await supervise('postgres');
    await startAndWait(started);
    const before = pidOf(started, 1);
    process.kill(before, 'SIGKILL');
    await vi.waitUntil(() => ![0, before].includes(pidOf(started, 1)), { timeout: LIMIT_MS });
    expect(happening.died).toEqual([['n2', 250]]);
    expect(started.states[1]?.restarts).toBe(1);
    expect(happening.order.filter((what) => what === 'start database n2')).toHaveLength(1);
  });

  it(
    'starts a Postgres again that was killed, where its node looks for it, and lets the node run on',
    { tags: ['postgres'], timeout: 2 * POSTGRES_LIMIT_MS },
    async () => {
      const { supervisor: started, happening } = await supervise('postgres', {}, startEmbeddedPostgres);
      await startAndWait(started);
      const before = started.states[1];
      process.kill(before?.postgres?.pid ?? 0, 'SIGKILL');
      await vi.waitUntil(() => ![undefined, before?.postgres?.pid].includes(started.states[1]?.postgres?.pid), {
        timeout: POSTGRES_LIMIT_MS,
      });
      expect(started.states[1]).toMatchObject({ process: before?.process, postgres: { port: before?.postgres?.port } });
      expect(happening.died).toEqual([]);
    },
  );

  it('tries until the Postgres starts: a full disk may take its time to be mended', async () => {
    const FAILURES = 2;
    let killFirst = (): void => undefined;
    let starts = 0;
    const { supervisor: started } = await supervise('postgres', {}, ({ dataDirectory: directory, port = 5_000 }) => {
      const isSecondNode = directory.includes('n2');
      if (isSecondNode) starts++;
      if (isSecondNode && starts > 1 && starts <= 1 + FAILURES) return Promise.reject(new Error('no space left'));
      const exited = new Promise<void>((resolve) => {
        if (isSecondNode && starts === 1) killFirst = resolve;
      });
      return Promise.resolve({
        url: `postgres://fake${directory}`,
        port,
        pid: process.pid,
        exited,
        stop: () => Promise.resolve(),
      });
    });
    await startAndWait(started);
    killFirst();
    await vi.waitUntil(() => starts === 1 + FAILURES, { timeout: LIMIT_MS });
    expect(started.states[1]?.postgres).toBeNull();
    await vi.waitUntil(() => started.states[1]?.postgres !== null, { timeout: LIMIT_MS });
    expect(starts).toBe(2 + FAILURES);
  });

  describe('when the Postgres of one node does not start any more', () => {
    /** Of three nodes, those named fail until `mend` is called. */
    async function restarted(...broken: readonly string[]) {
      const notices: string[] = [];
      let isMended = false;
      const startDatabase: DatabaseStarter = ({ dataDirectory: directory, port = 5_000 }) => {
        const id = directory.split('/').at(-2) ?? '';
        if (broken.includes(id) && !isMended) return Promise.reject(new Error('pg_control is gone'));
        const exited = new Promise<void>(() => undefined);
        return Promise.resolve({
          url: `postgres://fake/${id}`,
          port,
          pid: process.pid,
          exited,
          stop: () => Promise.resolve(),
        });
      };
      const cluster = await supervise('postgres', {}, startDatabase, { nodeCount: 3, notices });
      const mend = () => {
        isMended = true;
      };
      /** Not what the nodes themselves say. */
      const told = () => notices.filter((notice) => !notice.includes('a warning of'));
      return { cluster: cluster.supervisor, told, mend };
    }
    const runsOf = (cluster: ClusterSupervisor) => cluster.states.map((node) => node.process !== null);
    const giveDatabase = (...ids: readonly string[]): void => {
      for (const id of ids) mkdirSync(postgresDirectory(data, id), { recursive: true });
    };

    it('starts the others, says what to do, and starts that node when its database does', async () => {
      giveDatabase('n1', 'n2', 'n3');
      const { cluster, told, mend } = await restarted('n3');
      await cluster.start();
      expect(runsOf(cluster)).toEqual([true, true, false]);
      expect(told()).toEqual([
        'n3: its database does not start: pg_control is gone; retrying',
        expect.stringContaining(`delete ${postgresDirectory(data, 'n3')}`),
      ]);
      mend();
      await vi.waitUntil(() => runsOf(cluster)[2], { timeout: LIMIT_MS });
      expect(cluster.states[2]?.restarts).toBe(0);
      expect(readClusterFile(data.clusterFile).nodes[2]?.databaseUrl).toBe('postgres://fake/n3');
      expect(told()).toHaveLength(2);
    });

    it('keeps what a person has changed in the cluster file until then', async () => {
      giveDatabase('n1', 'n2', 'n3');
      const { cluster, mend } = await restarted('n3');
      await cluster.start();
      writeClusterFile(data, { ...readClusterFile(data.clusterFile), settings: { logLevel: 'debug' } });
      mend();
      await vi.waitUntil(() => runsOf(cluster)[2], { timeout: LIMIT_MS });
      const { settings, nodes } = readClusterFile(data.clusterFile);
      expect(settings).toEqual({ logLevel: 'debug' });
      expect(nodes.map((node) => node.databaseUrl)).toEqual(['n1', 'n2', 'n3'].map((id) => `postgres://fake/${id}`));
    });

    /** Fails at first; the attempt at which all is stopped ends only then. */
    async function stoppedAt(lastAttempt: number) {
      giveDatabase('n1', 'n2', 'n3');
      const notices: string[] = [];
      const happening: Happening = { order: [], died: [] };
      const working = fakeDatabases(happening);
      let attempts = 0;
      let isStopping = false;
      const startDatabase: DatabaseStarter = async (options) => {
        if (!options.dataDirectory.includes('n3')) return working(options);
        attempts++;
        if (attempts === lastAttempt) await vi.waitUntil(() => isStopping, { timeout: LIMIT_MS });
        if (attempts === 1) throw new Error('pg_control is gone');
        return working(options);
      };
      const { supervisor: cluster } = await supervise('postgres', {}, startDatabase, { nodeCount: 3, notices });
      const [start] = await Promise.allSettled([
        cluster.start(),
        vi
          .waitUntil(() => attempts === lastAttempt, { timeout: LIMIT_MS })
          .then(() => {
            isStopping = true;
            return cluster.stop();
          }),
      ]);
      const told = notices.filter((notice) => notice.startsWith('n3'));
      return { start: start.status, told, happened: happening.order.filter((what) => what.endsWith('n3')) };
    }

    it('does not go on without it when all is being stopped', async () => {
      expect(await stoppedAt(1)).toEqual({ start: 'rejected', told: [], happened: [] });
    });

    it('ends a database that starts at last while all is being stopped', async () => {
      const { start, happened } = await stoppedAt(2);
      expect(start).toBe('fulfilled');
      expect(happened).toEqual(['start database n3', 'stop database n3']);
    });

    it('fails when it is the server that does not start, and starts no second Postgres on the same data', async () => {
      giveDatabase('n1', 'n2', 'n3');
      // No process can be given such a setting.
      const settings = { n3: { logLevel: '\0' } };
      const happening: Happening = { order: [], died: [] };
      const { supervisor: cluster } = await supervise('postgres', {}, fakeDatabases(happening), {
        nodeCount: 3,
        settings,
      });
      await expect(cluster.start()).rejects.toThrow('null bytes');
      await cluster.stop();
      expect(happening.order.filter((what) => what === 'start database n3')).toHaveLength(1);
    });

    it('fails when the others are not enough to serve', async () => {
      giveDatabase('n1', 'n2', 'n3');
      const { cluster } = await restarted('n2', 'n3');
      await expect(cluster.start()).rejects.toThrow('pg_control is gone');
    });

    it('fails when there never was a database: what is wrong is wrong from the beginning', async () => {
      giveDatabase('n1', 'n2');
      const { cluster } = await restarted('n3');
      await expect(cluster.start()).rejects.toThrow('pg_control is gone');
    });
  });

  it('goes on while its state file cannot be written, and writes it at a later change', async () => {
    const { supervisor: started } = await supervise('postgres');
    await startAndWait(started);
    // As good as a full disk: nothing can take the place of a directory.
    rmSync(data.stateFile);
    mkdirSync(data.stateFile);
    const killSecondNode = async (): Promise<void> => {
      const before = pidOf(started, 1);
      process.kill(before, 'SIGKILL');
      await vi.waitUntil(() => ![0, before].includes(pidOf(started, 1)), { timeout: LIMIT_MS });
    };
    await killSecondNode();
    rmdirSync(data.stateFile);
    await killSecondNode();
    expect(writtenState().nodes[1]?.process?.pid).toBe(pidOf(started, 1));
  });

  it('leaves a node without storage down: it has forgotten its votes', async () => {
    const { supervisor: started, happening } = await supervise('memory');
    await startAndWait(started);
    process.kill(pidOf(started, 1), 'SIGKILL');
    await vi.waitUntil(() => happening.died.length > 0, { timeout: LIMIT_MS });
    expect(happening.died).toEqual([['n2', null]]);
    expect(happening.order).toEqual(['n2 died by SIGKILL']);
  });

  it('leaves a node down that the cluster has removed, also at the next start', async () => {
    const { supervisor: started, happening } = await supervise('postgres');
    await startAndWait(started);
    process.kill(pidOf(started, 1), 'SIGUSR2');
    await vi.waitUntil(() => happening.died.length > 0, { timeout: LIMIT_MS });
    expect(happening.died).toEqual([['n2', null]]);
    await started.stop();
    const { supervisor: again, happening: later } = await supervise('postgres');
    await again.start();
    expect(again.states.map(({ id, removed, process: running }) => [id, removed, running === null])).toEqual([
      ['n1', false, false],
      ['n2', true, true],
    ]);
    expect(later.order).toEqual(['start database n1']);
  });

  it('starts a node again without storage that was removed: the next cluster is another one, and needs it', async () => {
    const { supervisor: started, happening } = await supervise('memory');
    await startAndWait(started);
    process.kill(pidOf(started, 1), 'SIGUSR2');
    await vi.waitUntil(() => happening.died.length > 0, { timeout: LIMIT_MS });
    expect(started.states.map(({ removed }) => removed)).toEqual([false, true]);
    await started.stop();
    const { supervisor: again } = await supervise('memory');
    await startAndWait(again);
    expect(again.states.map(({ removed, process: running }) => [removed, running === null])).toEqual([
      [false, false],
      [false, false],
    ]);
  });

  it('starts although the cluster has removed a node that was down, which only hears of it now', async () => {
    const { supervisor: started, happening } = await supervise('postgres');
    await untilServing(started);
    process.kill(pidOf(started, 1), 'SIGUSR2');
    await vi.waitUntil(() => happening.died.length > 0, { timeout: LIMIT_MS });
    expect(started.states[1]?.removed).toBe(true);
    const later = new Promise((resolve) => setImmediate(resolve, 'goes on'));
    expect(await Promise.race([started.startFailure.catch(() => 'failed'), later])).toBe('goes on');
  });

  it('fails as a whole, with the reason, when a node refuses its settings at the start', async () => {
    const { supervisor: started } = await supervise('memory', { LATCHKEY_LOG_LEVEL: 'refused' });
    await started.start();
    await expect(started.startFailure).rejects.toThrow(
      /node n\d did not start: LATCHKEY_LOG_LEVEL: "refused" is not a level/,
    );
  });

  it('ends all processes at once when forced', async () => {
    const { supervisor: started } = await supervise('memory');
    await startAndWait(started);
    const identities = started.states.flatMap((node) => (node.process === null ? [] : [node.process]));
    started.kill();
    await vi.waitUntil(() => identities.every((identity) => !isRunning(identity)), { timeout: LIMIT_MS });
  });
});
