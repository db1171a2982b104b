import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { fetchWithCredentials, type Fetched } from '../../../apps/cli/src/client/fetch-with-credentials.js';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { runCli } from '../../support/cli.js';
import { runDoctor } from '../../support/doctor.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const PATIENCE = { timeout: 60_000, interval: 250 };
const ADMIN_TOKEN = 'the-bootstrap-token-of-the-monitoring-test';

const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));
const read = (file: string): string => readFileSync(pathOf(file), 'utf8');
const rules: { alert: string; expr: string }[] = parse(read('../../../deploy/monitoring/alerts.yml')).groups[0].rules;
const panels: { targets: { expr: string }[] }[] = JSON.parse(
  read('../../../deploy/monitoring/grafana-dashboard.json'),
).panels;
const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr.replaceAll('$__rate_interval', '1m')));

/** Every identifier of a query that is not a label, function or keyword. */
function metricsOf(query: string): string[] {
  const bare = query.replaceAll(/\{.*?\}|\[.*?\]|\b(by|on) \(.*?\)|\b(and|or|unless|offset|group_left)\b/g, '');
  return bare.match(/\b[a-z_]\w*\b(?!\s*\()/gi) ?? [];
}

function expectPromtoolToPass(...args: string[]): void {
  const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
}

let authority: TestAuthority;
beforeAll(async () => {
  authority = await TestAuthority.create();
});
afterAll(() => authority.remove());

it('passes the alert cases, and has valid dashboard queries', { tags: ['promtool'] }, () => {
  expectPromtoolToPass('test', 'rules', pathOf('alert-cases.yml'), pathOf('standby-alert-cases.yml'));
  const asRules = queries.map((expr, index) => ({ record: `query${index}`, expr }));
  expectPromtoolToPass(
    'check',
    'rules',
    authority.write(JSON.stringify({ groups: [{ name: 'dashboard', rules: asRules }] })),
  );
});

describe('a secured cluster, with a token that grants nothing', () => {
  let cluster: ServerCluster;
  let url: string;
  let token: string;
  const get = (path: string, credentials: { token?: string } = {}): Promise<Fetched> =>
    fetchWithCredentials(
      url + path,
      { ...credentials, tls: { ca: authority.ca } },
      { signal: AbortSignal.timeout(10_000) },
    );
  const flagsFor = (secret: string): string[] => ['--ca', authority.caFile, '--token-file', authority.write(secret)];

  beforeAll(async () => {
    const settings = { ...tlsVariables('CLIENT', await authority.node()), LATCHKEY_BOOTSTRAP_TOKEN: ADMIN_TOKEN };
    cluster = await ServerCluster.prepare({ size: 2, storage: 'memory', settings });
    for (const id of cluster.ids) cluster.startNode(id);
    url = cluster.url('n1').replace('http:', 'https:');
    await waitFor('a ready node', async () => (await get('/readyz')).ok || null, PATIENCE.timeout);
    await runCli([url], ['role', 'create', 'monitoring', ...flagsFor(ADMIN_TOKEN)]);
    const { stdout, stderr } = await runCli(
      [url],
      ['token', 'create', 'prometheus', '--role', 'monitoring', '--json', ...flagsFor(ADMIN_TOKEN)],
    );
    if (stdout === '') throw new Error(stderr);
    ({ token } = JSON.parse(stdout));
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  it('exposes every metric that the rules and the dashboard name', async () => {
    expect((await get('/metrics')).status).toBe(401);
    // Prometheus adds `up` itself.
    const exposed = new Set(['up', ...((await (await get('/metrics', { token })).text()).match(/^\w+/gm) ?? [])]);
    expect(metricsOf('max by (job) (rate(typo{a="b"}[5m] offset 2m)) or other')).toEqual(['typo', 'other']);
    const named = [...rules.map(({ expr }) => expr), ...queries].flatMap(metricsOf);
    // Only a node with standbys has these; test/e2e/standby/operations.release.test.ts looks for them there.
    const ofStandbys = named.filter((name) => name.startsWith('latchkey_standby_'));
    expect(named.filter((name) => !exposed.has(name))).toEqual(ofStandbys);
  });

  it('has a rule for every warning code', async () => {
    const codes = (await (await get('/metrics', { token })).text()).match(/(?<=^latchkey_warning\{code=")\w+/gm);
    // A waiver is deliberate. The other two alert on counters, which outlast the node's repair.
    expect(codes?.filter((code) => !rules.some(({ expr }) => expr.includes(code)))).toEqual([
      'STORE_CORRUPT',
      'DURABILITY_WAIVED',
      'STATE_DIFFERS',
    ]);
  });

  it('passes doctor, which reports a missing token as such', async () => {
    await expect.poll(() => runDoctor([url], ...flagsFor(token))).toEqual({ code: 0, found: [] });
    expect((await runDoctor([url], '--ca', authority.caFile)).code).toBe(8);
  });

  it('can still be scraped and examined without a leader', async () => {
    await runCli([url], ['kv', 'put', 'cron/billing', '2999-01-01T00:00:00.000Z', ...flagsFor(ADMIN_TOKEN)]);
    const scrape = async (): Promise<string> => (await get('/metrics', { token })).text();
    await expect.poll(scrape).toContain('\nlatchkey_jobs 1');
    await cluster.kill('n2');
    await expect.poll(scrape).toMatch(/\nlatchkey_has_leader 0.*\nlatchkey_job_needs_attention 1/s);
    expect((await runDoctor([url], ...flagsFor(token))).found).toContain('error peers n2');
  });
});
