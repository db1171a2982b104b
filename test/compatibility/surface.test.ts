import 'reflect-metadata';
import { Command } from 'commander';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProgram } from '../../apps/cli/src/program.js';
import { Environment } from '../../apps/server/src/settings/environment.js';
import { readSettings } from '../../apps/server/src/settings/read-settings.js';
import { TestCluster } from '../support/test-cluster.js';
import { fixtureJson, fixtureText } from './fixture.js';
import { cliBreaks, readCliSurface } from './surface/cli-surface.js';
import { metricBreaks, readMetricSurface } from './surface/metric-surface.js';
import { openApiBreaks, type OpenApiDocument } from './surface/openapi-breaks.js';

/** Differences that the comparisons report although no program is affected, each with the reason. */
const HARMLESS: Readonly<Record<string, string>> = {
  'latchkey up --storage: default changed': 'Still Postgres where it is installed, and for existing Postgres data.',
  'POST /v1/members body peerUrl: pattern changed': 'It also accepts https://.',
};

const harmful = (breaks: readonly string[]): string[] => breaks.filter((problem) => !(problem in HARMLESS));

describe('the current build', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await TestCluster.start({ size: 1, storage: 'memory' });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  it('keeps the released HTTP routes and what they accept', async () => {
    const document = (await (await fetch(`${cluster.url('n1')}/docs/openapi.json`)).json()) as OpenApiDocument;
    expect(harmful(openApiBreaks(fixtureJson('openapi.json'), document))).toEqual([]);
  });

  it('keeps the released metrics', async () => {
    const text = await (await fetch(`${cluster.url('n1')}/metrics`)).text();
    expect(metricBreaks(fixtureJson('metrics.json'), readMetricSurface(text))).toEqual([]);
  });

  it('keeps the released commands and flags', async () => {
    expect(harmful(cliBreaks(fixtureJson('cli.json'), await readCliSurface(Command, runProgram)))).toEqual([]);
  });

  it('keeps the released settings and their defaults', () => {
    const released = fixtureJson<Record<string, string | number>>('settings.json');
    expect(new Environment()).toMatchObject(released);
    const variables = Object.fromEntries(Object.entries(released).map(([name, value]) => [name, String(value)]));
    const database = { LATCHKEY_DATABASE_URL: 'postgres://db.example/latchkey' };
    expect(readSettings({ ...variables, ...database })).toEqual(readSettings(database));
  });
});

describe('the comparison of surfaces', () => {
  const COMPARISONS = { cli: cliBreaks, openapi: openApiBreaks, metrics: metricBreaks };

  function breaksAfterEdit(surface: keyof typeof COMPARISONS, from: string, to: string): string[] {
    const text = fixtureText(`${surface}.json`);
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
