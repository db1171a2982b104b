import 'reflect-metadata';
import { isDeepStrictEqual } from 'node:util';
import { Command } from 'commander';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProgram } from '../../../apps/cli/src/program.js';
import { Environment } from '../../../apps/server/src/settings/environment.js';
import { readSettings } from '../../../apps/server/src/settings/read-settings.js';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';
import { waitFor } from '../../support/wait-for.js';
import { ROOT } from '../../repo/rules/source-files.js';
import { RELEASE_0_1, RELEASE_0_2, RELEASES, RELEASES_SINCE_0_2 } from './fixture.js';
import { httpCall } from './http-call.js';
import { chartBreaks, readChartSurface } from './surface/chart-surface.js';
import { playSocketScript, type PlayedStep } from './surface/socket-transcript.js';
import { cliBreaks, readCliSurface } from './surface/cli-surface.js';
import { metricBreaks, readMetricSurface } from './surface/metric-surface.js';
import { openApiBreaks, type OpenApiDocument } from './surface/openapi-breaks.js';

/** Differences that the comparisons report although no program is affected, each with the reason. */
const HARMLESS: Readonly<Record<string, string>> = {
  'latchkey up --storage: default changed': 'Still Postgres where it is installed, and for existing Postgres data.',
  'latchkey node --node-id: now required': 'Its old name, --id, satisfies the requirement.',
  'POST /v1/members body peerUrl: pattern changed': 'It also accepts https://.',
};

const harmful = (breaks: readonly string[]): string[] => breaks.filter((problem) => !(problem in HARMLESS));

async function startCluster(size: number): Promise<ServerCluster> {
  const settings = { ...STEADY_LEADER, LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() };
  const cluster = await ServerCluster.start({ size, storage: 'memory', settings });
  await waitFor(
    'the newest cluster version',
    async () => (await httpCall(cluster.url('n1'), { path: '/v1/status' })).body['historyId'],
    60_000,
  );
  return cluster;
}

describe('the current build', () => {
  let cluster: ServerCluster;
  beforeAll(async () => {
    // Some metrics have labels only on a node with a peer.
    cluster = await startCluster(2);
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  describe.each(RELEASES)('against $name', (release) => {
    it('keeps the released HTTP routes and what they accept', async () => {
      const document = (await (await fetch(`${cluster.url('n1')}/docs/openapi.json`)).json()) as OpenApiDocument;
      expect(harmful(openApiBreaks(release.json('openapi.json'), document))).toEqual([]);
    });

    it('keeps the released metrics', async () => {
      const texts = await Promise.all(cluster.endpoints.map(async (url) => (await fetch(`${url}/metrics`)).text()));
      expect(metricBreaks(release.json('metrics.json'), readMetricSurface(texts.join('\n')))).toEqual([]);
    });

    it('keeps the released commands and flags', async () => {
      expect(harmful(cliBreaks(release.json('cli.json'), await readCliSurface(Command, runProgram)))).toEqual([]);
    });

    it('keeps the released settings and their defaults', () => {
      const released = release.json<Record<string, string | number>>('settings.json');
      // Its default is the newest cluster version of each build.
      delete released['LATCHKEY_MAX_CLUSTER_VERSION'];
      expect(new Environment()).toMatchObject(released);
      const variables = Object.fromEntries(Object.entries(released).map(([name, value]) => [name, String(value)]));
      const database = { LATCHKEY_DATABASE_URL: 'postgres://db.example/latchkey' };
      expect(readSettings({ ...variables, ...database })).toEqual(readSettings(database));
    });
  });

  it.each(RELEASES_SINCE_0_2)('keeps the chart values of $name', (release) => {
    expect(chartBreaks(release.json('chart.json'), readChartSurface(ROOT))).toEqual([]);
  });

  // A transcript that a later release repeats needs no node of its own.
  const distinct = RELEASES_SINCE_0_2.filter((release, at, all) =>
    all
      .slice(at + 1)
      .every((later) => !isDeepStrictEqual(later.json('socket-io.json'), release.json('socket-io.json'))),
  );

  it.each(distinct)('gives the responses and events of $name on the Socket.IO API', async (release) => {
    // The script needs an empty node, and turns authentication on.
    await using node = await startCluster(1);
    const released = release.json<PlayedStep[]>('socket-io.json');
    const played = await playSocketScript(node.url('n1'), released);
    expect(played).toMatchObject(released);
    expect(played).not.toMatchObject(JSON.parse(JSON.stringify(released).replace('"cancelled"', '"ended"')));
  });
});

describe('the comparison of surfaces', () => {
  it.each([
    ['chart', '"replicas":3', '"replicas":5', 'values replicas: default changed'],
    ['chart', '"required","preferred"', '"required"', 'values antiAffinity: fewer choices'],
    ['openapi', '"grantLease"', '"newLease"', 'POST /v1/leases: operation id changed'],
    ['openapi', '"remainingMs"', '"leftMs"', 'POST /v1/leases status 200 remainingMs: removed'],
  ] as const)('reports in %s of 0.2.0 a change of %s', (surface, from, to, problem) => {
    const text = JSON.stringify(RELEASE_0_2.json(`${surface}.json`));
    const compare = { chart: chartBreaks, openapi: openApiBreaks }[surface];
    expect(compare(JSON.parse(text), JSON.parse(text.replaceAll(from, to)))).toContain(problem);
  });

  const COMPARISONS = { cli: cliBreaks, openapi: openApiBreaks, metrics: metricBreaks };

  function breaksAfterEdit(surface: keyof typeof COMPARISONS, from: string, to: string): string[] {
    const text = RELEASE_0_1.text(`${surface}.json`);
    expect(text).toContain(from);
    return COMPARISONS[surface](JSON.parse(text), JSON.parse(text.replace(from, to)));
  }

  it.each([
    ['cli', 'latchkey locks: removed', '"latchkey locks"', '"latchkey list"'],
    ['cli', 'latchkey lock --wait: removed', '"--wait"', '"--patience"'],
    ['cli', 'latchkey up --data: now required', '"--data":{"mandatory":false', '"--data":{"mandatory":true'],
    ['cli', 'latchkey up --storage: fewer choices', ',"memory"', ''],
    ['cli', 'latchkey up --nodes: default changed', '"default":3', '"default":5'],
    ['cli', 'latchkey --json: value changed from none to required', '"none"', '"required"'],
    ['cli', 'latchkey lock argument 2: takes one value only', '"variadic":true', '"variadic":false'],
    ['openapi', 'GET /healthz: removed', '"/healthz"', '"/health"'],
    ['openapi', 'GET /v1/backup status 200: removed', '"200"', '"202"'],
    ['openapi', 'GET /v1/kv query prefix: removed', '"name":"prefix"', '"name":"start"'],
    ['openapi', 'POST /v1/leases body id: now required', '["ttlMs"]', '["ttlMs","id"]'],
    ['openapi', 'POST /v1/leases body ttlMs: minimum raised', '"minimum":100}', '"minimum":200}'],
    ['openapi', 'POST /v1/locks/{}/acquire body mode: fewer choices', '["exclusive"]', '["shared"]'],
    ['openapi', 'PUT /v1/config/{}/{} body value: type changed', '{"type":"number"},', ''],
    ['metrics', 'latchkey_term: removed', '"latchkey_term"', '"latchkey_raft_term"'],
    ['metrics', 'latchkey_role: type changed', '"gauge"', '"counter"'],
    ['metrics', 'latchkey_role label role: removed', '["role"]', '[]'],
  ] as const)('reports in %s: %s', (surface, problem, from, to) => {
    expect(breaksAfterEdit(surface, from, to)).toEqual([problem]);
  });

  it.each([
    ['cli', 'a new flag', '"--wait"', '"--shared":{"mandatory":false},$&'],
    ['cli', 'a new choice', '"memory"', '$&,"embedded"'],
    ['openapi', 'a new route', '"/healthz"', '"/new":{"get":{}},$&'],
    ['openapi', 'a new optional field', '"ttlMs":', '"name":{"type":"string"},$&'],
    ['openapi', 'a wider range', '"minimum":100}', '"minimum":1}'],
    ['metrics', 'a new label', '["role"]', '["role","zone"]'],
  ] as const)('accepts in %s: %s', (surface, _change, from, to) => {
    expect(breaksAfterEdit(surface, from, to)).toEqual([]);
  });
});
