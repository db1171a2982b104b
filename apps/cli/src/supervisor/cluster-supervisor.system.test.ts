import { mkdirSync, rmdirSync, rmSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { viewCluster } from './cluster-view.js';
import { isRunning } from '../processes/process-identity.js';
import {
  data,
  fakeDatabases,
  LIMIT_MS,
  pidOf,
  startAndWait,
  supervise,
  untilServing,
  useDataDirectory,
  writtenState,
} from './test-support/supervised.js';

useDataDirectory();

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
    const runningAtDatabaseStop: number[] = [];
    const { supervisor: started } = await supervise('postgres', {}, async (options) => ({
      ...(await fakeDatabases({ order: [], died: [] })(options)),
      stop: async () => void runningAtDatabaseStop.push(identities.filter(isRunning).length),
    }));
    await startAndWait(started);
    const identities = started.states.flatMap((node) => node.process ?? []);
    expect(identities.map(isRunning)).toEqual([true, true]);
    await started.stop();
    expect(runningAtDatabaseStop).toEqual([0, 0]);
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

  it('leaves a node down that the cluster has removed, also at the next start', { tags: ['posix'] }, async () => {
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

  it(
    'starts a node again without storage that was removed: the next cluster is another one, and needs it',
    { tags: ['posix'] },
    async () => {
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
    },
  );

  it(
    'starts although the cluster has removed a node that was down, which only hears of it now',
    { tags: ['posix'] },
    async () => {
      const { supervisor: started, happening } = await supervise('postgres');
      await untilServing(started);
      process.kill(pidOf(started, 1), 'SIGUSR2');
      await vi.waitUntil(() => happening.died.length > 0, { timeout: LIMIT_MS });
      expect(started.states[1]?.removed).toBe(true);
      const later = new Promise((resolve) => setImmediate(resolve, 'goes on'));
      expect(await Promise.race([started.startFailure.catch(() => 'failed'), later])).toBe('goes on');
    },
  );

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
    const identities = started.states.flatMap((node) => node.process ?? []);
    expect(identities.map(isRunning)).toEqual([true, true]);
    using signals = vi.spyOn(process, 'kill');
    started.kill();
    expect(signals.mock.calls).toEqual(identities.map(({ pid }) => [pid, 'SIGKILL']));
    await expect.poll(() => identities.map(isRunning)).toEqual([false, false]);
  });
});
