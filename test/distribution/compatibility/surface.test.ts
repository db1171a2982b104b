import 'reflect-metadata';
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
import { LAST_RELEASE } from './fixture.js';
import { httpCall } from './http-call.js';
import { mismatches } from './intended-breaks.js';
import { chartBreaks, readChartSurface } from './surface/chart-surface.js';
import { playSocketScript, type PlayedStep } from './surface/socket-transcript.js';
import { cliBreaks, readCliSurface } from './surface/cli-surface.js';
import { metricBreaks, readMetricSurface } from './surface/metric-surface.js';
import { openApiBreaks, type OpenApiDocument } from './surface/openapi-breaks.js';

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

describe(`the current build, against ${LAST_RELEASE.name},`, () => {
  let cluster: ServerCluster;
  beforeAll(async () => {
    // Some metrics have labels only on a node with a peer.
    cluster = await startCluster(2);
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  it('keeps the HTTP routes and what they accept', async () => {
    const document = (await (await fetch(`${cluster.url('n1')}/docs/openapi.json`)).json()) as OpenApiDocument;
    expect(mismatches('http', openApiBreaks(LAST_RELEASE.json('openapi.json'), document))).toEqual([]);
  });

  it('keeps the metrics', async () => {
    const texts = await Promise.all(cluster.endpoints.map(async (url) => (await fetch(`${url}/metrics`)).text()));
    const breaks = metricBreaks(LAST_RELEASE.json('metrics.json'), readMetricSurface(texts.join('\n')));
    expect(mismatches('metrics', breaks)).toEqual([]);
  });

  it('keeps the commands and flags', async () => {
    const breaks = cliBreaks(LAST_RELEASE.json('cli.json'), await readCliSurface(Command, runProgram));
    expect(mismatches('cli', breaks)).toEqual([]);
  });

  it('keeps the settings and their defaults', () => {
    // Its default is the newest cluster version of each build.
    const { LATCHKEY_MAX_CLUSTER_VERSION: _newest, ...released } =
      LAST_RELEASE.json<Record<string, string | number>>('settings.json');
    const current = new Map<string, unknown>(Object.entries(new Environment()));
    const kept = Object.entries(released).filter(([name, value]) => current.get(name) === value);
    const breaks = Object.keys(released)
      .filter((name) => current.get(name) !== released[name])
      .map((name) => `${name}: ${current.has(name) ? 'default changed' : 'removed'}`);
    expect(mismatches('settings', breaks)).toEqual([]);
    const variables = Object.fromEntries(kept.map(([name, value]) => [name, String(value)]));
    const database = { LATCHKEY_DATABASE_URL: 'postgres://db.example/latchkey' };
    expect(readSettings({ ...variables, ...database })).toEqual(readSettings(database));
  });

  it('keeps the chart values', () => {
    expect(mismatches('chart', chartBreaks(LAST_RELEASE.json('chart.json'), readChartSurface(ROOT)))).toEqual([]);
  });

  it('gives the same responses and events on the Socket.IO API', async () => {
    // The script needs an empty node, and turns authentication on.
    await using node = await startCluster(1);
    const released = LAST_RELEASE.json<PlayedStep[]>('socket-io.json');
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
  ] as const)('reports in %s a change of %s', (surface, from, to, problem) => {
    const text = JSON.stringify(LAST_RELEASE.json(`${surface}.json`));
    const compare = { chart: chartBreaks, openapi: openApiBreaks }[surface];
    expect(compare(JSON.parse(text), JSON.parse(text.replaceAll(from, to)))).toContain(problem);
  });

  const COMPARISONS = { cli: cliBreaks, openapi: openApiBreaks, metrics: metricBreaks };

  function breaksAfterEdit(surface: keyof typeof COMPARISONS, from: string | RegExp, to: string): string[] {
    const text = LAST_RELEASE.text(`${surface}.json`);
    expect(text).toMatch(from);
    return COMPARISONS[surface](JSON.parse(text), JSON.parse(text.replace(from, to)));
  }

  it.each([
    ['cli', 'latchkey locks: removed', '"latchkey locks"', '"latchkey list"'],
    ['cli', 'latchkey up --fresh: removed', '"--fresh"', '"--new"'],
    ['cli', 'latchkey up --nodes: now required', '"--nodes":{"mandatory":false', '"--nodes":{"mandatory":true'],
    ['cli', 'latchkey up --storage: fewer choices', ',"memory"', ''],
    ['cli', 'latchkey up --nodes: default changed', '"default":3', '"default":5'],
    ['cli', 'latchkey --version: value changed from none to required', '"none"', '"required"'],
    ['cli', 'latchkey lock argument 2: takes one value only', '"variadic":true', '"variadic":false'],
    ['openapi', 'GET /healthz: removed', '"/healthz"', '"/health"'],
    ['openapi', 'GET /v1/auth status 200: removed', '"200"', '"202"'],
    ['openapi', 'GET /v1/kv query prefix: removed', '"name":"prefix"', '"name":"start"'],
    ['openapi', 'POST /v1/leases body id: now required', '["ttlMs"]', '["ttlMs","id"]'],
    ['openapi', 'POST /v1/leases body ttlMs: minimum raised', '"minimum":100,', '"minimum":200,'],
    ['openapi', 'POST /v1/locks/{}/acquire body mode: fewer choices', '["exclusive",', '['],
    ['openapi', 'POST /v1/locks/-/acquire-all body owner: type changed', '{"type":"number"},', ''],
    ['metrics', 'latchkey_term: removed', '"latchkey_term"', '"latchkey_raft_term"'],
    ['metrics', 'latchkey_role: type changed', /(?<="latchkey_role": \{\s+"type": )"gauge"/, '"counter"'],
    ['metrics', 'latchkey_role label role: removed', '["role"]', '[]'],
  ] as const)('reports in %s: %s', (surface, problem, from, to) => {
    expect(breaksAfterEdit(surface, from, to)).toEqual([problem]);
  });

  it.each([
    ['cli', 'a new flag', '"--fresh"', '"--shared":{"mandatory":false},$&'],
    ['cli', 'a new choice', '"memory"', '$&,"tape"'],
    ['openapi', 'a new route', '"/healthz"', '"/new":{"get":{}},$&'],
    ['openapi', 'a new optional field', '"ttlMs":', '"name":{"type":"string"},$&'],
    ['openapi', 'a wider range', '"minimum":100,', '"minimum":1,'],
    ['metrics', 'a new label', '["role"]', '["role","zone"]'],
  ] as const)('accepts in %s: %s', (surface, _change, from, to) => {
    expect(breaksAfterEdit(surface, from, to)).toEqual([]);
  });
});
