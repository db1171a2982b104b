// @module-tag posix
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, inject, it } from 'vitest';
import { readClusterFile } from '../../../apps/cli/src/cluster/cluster-file.js';
import { recordedNodeProcesses, type ClusterState } from '../../../apps/cli/src/supervisor/cluster-state.js';
import { dataDirectory } from '../../../apps/cli/src/supervisor/data-directory.js';
import { LastKnownGoodFile } from '../../../apps/sdk/src/config/live/last-known-good.js';
import { run, start } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { scratchDirectory } from '../../support/scratch.js';
import { POSTGRES_CLUSTERS, RELEASES_SINCE_0_2, type Expected } from './fixture.js';
import { httpCall } from './http-call.js';
import { shapeOf } from './shape.js';

describe.each(POSTGRES_CLUSTERS)('the files of $name', (release) => {
  const STATE = release.json<ClusterState>('cluster.json');

  it('cluster.json still names the processes that `up` must clean up', () => {
    expect(recordedNodeProcesses(dataDirectory(release.path('.')))).toEqual(STATE.nodes.map((node) => node.process));
  });

  it('cluster.yaml still describes the same cluster', () => {
    expect(readClusterFile(release.path('cluster.yaml'))).toMatchObject({
      clusterId: STATE.clusterId,
      storage: 'postgres',
      secret: { kind: 'file', path: release.path('peer-secret') },
      nodes: STATE.nodes.map(({ id, peerUrl, clientUrl, postgres }) => ({
        id,
        peerUrl,
        client: { port: Number(new URL(clientUrl).port) },
        databaseUrl: expect.stringContaining(`:${postgres?.port}/`),
      })),
    });
  });

  it('the backup restores to a cluster with every value, whose cluster.json has the released fields', async () => {
    const directory = scratchDirectory();
    const data = join(directory, 'data');
    const restored = await run(['restore', release.path('cluster.backup'), '--data-dir', data, '--nodes', '1']);
    expect(restored.code, restored.stderr).toBe(0);
    if (release.has('encryption-keys'))
      writeFileSync(join(data, 'encryption-keys'), release.bytes('encryption-keys'), { mode: 0o600 });
    const [clientPort, peerPort] = await freePorts(2);
    const up = start([
      'up',
      '--json',
      '--data-dir',
      data,
      '--nodes',
      '1',
      '--client-port',
      `${clientPort}`,
      '--peer-port',
      `${peerPort}`,
    ]);
    while (!(await up.nextLine()).includes('"event":"ready"'));

    await expectRestoredValues(`http://127.0.0.1:${clientPort}`, release.expected);
    const node = { ...STATE.nodes[0], ...(inject('hasPostgres') ? {} : { postgres: null }) };
    const state: unknown = JSON.parse(readFileSync(join(data, 'cluster.json'), 'utf8'));
    expect(shapeOf(state)).toMatchObject(shapeOf({ ...STATE, endpoints: [node.clientUrl], nodes: [node] }));
    expect(state).toHaveProperty('version', STATE.version);
    up.child.kill('SIGINT');
    await up.ended;
  });
});

describe.each(RELEASES_SINCE_0_2)('the last-known-good files of $name', (release) => {
  it.each([
    ['last-known-good.json', ['base', 'db'], [['a', 'ü'], '********', 5], ['db/password']],
    ['last-known-good-layers.json', ['base', 'production', 'db'], [['a', 'ü'], 'correct horse', 50], []],
  ])('%s still gives its settings', async (name, scope, values, missingSecrets) => {
    const file = new LastKnownGoodFile(release.path(name), scope, { reveal: true, lastKnownGoodSecrets: true });
    const saved = await file.load();
    expect(saved?.settings.map(({ value }) => value)).toEqual(values);
    expect(saved?.missingSecrets).toEqual(missingSecrets);
  });
});

/** A restore ends all leases and compacts the history, by design. Everything else must be there. */
async function expectRestoredValues(url: string, { calls, token }: Expected): Promise<void> {
  const released = (path: string): Record<string, unknown> =>
    calls.find((call) => call.path === path)?.answer.body ?? {};
  const records = (released('/v1/kv?prefix=')['records'] as { lease: string | null }[]).filter(
    ({ lease }) => lease === null,
  );
  expect((await httpCall(url, { path: '/v1/kv?prefix=' }, token)).body).toMatchObject({ records });
  const { entries } = released('/v1/config/payments');
  expect((await httpCall(url, { path: '/v1/config/payments' }, token)).body).toMatchObject({ entries });
  for (const { path, answer } of calls.filter((call) => call.path.endsWith('?reveal=true') && !call.headers)) {
    const { revision: _raised, ...body } = answer.body;
    expect((await httpCall(url, { path }, token)).body, path).toMatchObject(body);
  }
  for (const call of calls.filter(({ method, path }) => method === 'PUT' || path.startsWith('/v1/auth/'))) {
    expect(await httpCall(url, call, token)).toMatchObject(call.answer);
  }
}
