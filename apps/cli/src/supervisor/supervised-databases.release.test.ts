import { mkdirSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { startEmbeddedPostgres } from '../postgres/embedded-postgres.js';
import { readClusterFile } from '../cluster/cluster-file.js';
import { writeClusterFile } from './cluster-plan.js';
import type { ClusterSupervisor } from './cluster-supervisor.js';
import { postgresDirectory } from './data-directory.js';
import type { DatabaseStarter } from './embedded-database.js';
import {
  data,
  fakeDatabases,
  LIMIT_MS,
  startAndWait,
  supervise,
  useDataDirectory,
  type Happening,
} from './test-support/supervised.js';

/** Making real databases and recovering one, on a busy machine. */
const POSTGRES_LIMIT_MS = 60_000;

useDataDirectory();

describe('the databases of a supervised cluster', () => {
  it(
    'starts a Postgres again that was killed, where its node looks for it, and lets the node run on',
    { tags: ['postgres'] },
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
});
