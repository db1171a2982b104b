import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, inject, it, onTestFinished } from 'vitest';
import { readClusterFile } from '../../apps/cli/src/cluster/cluster-file.js';
import { recordedNodeProcesses, type ClusterState } from '../../apps/cli/src/supervisor/cluster-state.js';
import { dataDirectory } from '../../apps/cli/src/supervisor/data-directory.js';
import { run, start } from '../support/cli-process.js';
import { freePorts } from '../support/test-cluster.js';
import { EXPECTED, fixtureJson, fixturePath } from './fixture.js';
import { httpCall } from './http-call.js';
import { shapeOf } from './shape.js';

const STATE = fixtureJson<ClusterState>('cluster.json');

describe('the files of the release', () => {
  it('cluster.json still names the processes that `up` must clean up', () => {
    expect(recordedNodeProcesses(dataDirectory(fixturePath('.')))).toEqual(STATE.nodes.map((node) => node.process));
  });

  it('cluster.yaml still describes the same cluster', () => {
    expect(readClusterFile(fixturePath('cluster.yaml'))).toMatchObject({
      clusterId: STATE.clusterId,
      storage: 'postgres',
      secret: { kind: 'file', path: fixturePath('peer-secret') },
      nodes: STATE.nodes.map(({ id, peerUrl, clientUrl, postgres }) => ({
        id,
        peerUrl,
        client: { port: Number(new URL(clientUrl).port) },
        databaseUrl: expect.stringContaining(`:${postgres?.port}/`),
      })),
    });
  });

  it('the backup restores to a cluster with every value, whose cluster.json has the released fields', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'latchkey-restored-'));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
    const data = join(directory, 'data');
    const restored = await run(['restore', fixturePath('cluster.backup'), '--data-dir', data, '--nodes', '1']);
    expect(restored.code, restored.stderr).toBe(0);
    const [clientPort, peerPort] = await freePorts(2);
    const up = start([
      'up',
      '--json',
      '--data',
      data,
      '--nodes',
      '1',
      '--client-port',
      `${clientPort}`,
      '--peer-port',
      `${peerPort}`,
    ]);
    while (!(await up.nextLine()).includes('"event":"ready"'));

    await expectRestoredValues(`http://127.0.0.1:${clientPort}`);
    const node = { ...STATE.nodes[0], ...(inject('hasPostgres') ? {} : { postgres: null }) };
    const state: unknown = JSON.parse(readFileSync(join(data, 'cluster.json'), 'utf8'));
    expect(shapeOf(state)).toMatchObject(shapeOf({ ...STATE, endpoints: [node.clientUrl], nodes: [node] }));
    expect(state).toHaveProperty('version', STATE.version);
    up.child.kill('SIGINT');
    await up.ended;
  });
});

/** A restore ends all leases and compacts the history, by design. Everything else must be there. */
async function expectRestoredValues(url: string): Promise<void> {
  const released = (path: string): Record<string, unknown> =>
    EXPECTED.calls.find((call) => call.path === path)?.answer.body ?? {};
  const records = (released('/v1/kv?prefix=')['records'] as { lease: string | null }[]).filter(
    ({ lease }) => lease === null,
  );
  expect((await httpCall(url, { path: '/v1/kv?prefix=' })).body).toMatchObject({ records });
  const { entries } = released('/v1/config/payments');
  expect((await httpCall(url, { path: '/v1/config/payments' })).body).toMatchObject({ entries });
  for (const call of EXPECTED.calls.filter(({ method }) => method === 'PUT')) {
    expect(await httpCall(url, call)).toMatchObject(call.answer);
  }
}
