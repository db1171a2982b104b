import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { CronKeys, STALLED_LABEL } from '@latchkey/contracts';
import { JOB_PROBLEM_KINDS, type GroupStatus, type JobStatus } from '@latchkey/job-status';
import { connect, type Latchkey } from '@latchkey/sdk';
import { MAX_NAMED } from '../../../apps/server/src/job-metrics/exposition.js';
import { MAX_READ_SUBJECTS } from '../../../apps/server/src/job-metrics/take-reading.js';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { run } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

const ADMIN = 'the-bootstrap-token-of-the-job-metrics-test';
const LONG_AGO_MS = Date.UTC(2020, 0);
const FUTURE = '2999-01-01T00:00:00.000Z';
const SCHEDULE = { expression: '0 0 1 1 *', timeZone: 'UTC' };
const STALLED = { [STALLED_LABEL]: new Date(LONG_AGO_MS).toISOString() };
const logger = { warn: () => undefined, error: () => undefined };

let cluster: ServerCluster;
let admin: Latchkey;
const client = (labels = {}): Promise<Latchkey> => connect({ endpoints: cluster.endpoints, token: ADMIN, labels });
beforeAll(async () => {
  cluster = await ServerCluster.prepare({ size: 1, storage: 'memory', settings: { LATCHKEY_BOOTSTRAP_TOKEN: ADMIN } });
  cluster.startNode('n1');
  await cluster.ready('n1');
  admin = await client();
});
afterEach(async () => {
  for (const prefix of ['cron/', 'latchkey-jobs/', 'partitions/']) await admin.kv.delete({ prefix });
});
afterAll(async () => {
  await admin.close();
  await cluster[Symbol.asyncDispose]();
});

async function cli<Result>(...words: string[]): Promise<Result> {
  const { stdout, stderr } = await run([...words, '--json'], {
    LATCHKEY_ENDPOINTS: cluster.url('n1'),
    LATCHKEY_TOKEN: ADMIN,
  });
  if (stdout === '') throw new Error(stderr);
  return JSON.parse(stdout);
}

/** Waits for a reading of the current state, because a busy machine can make a scrape return the previous one. */
async function scrape(token = ADMIN): Promise<string> {
  const { revision } = await admin.kv.range({ key: 'none' });
  let text = '';
  const read = async (): Promise<number | undefined> => {
    text = await (
      await fetch(`${cluster.url('n1')}/metrics`, { headers: { authorization: `Bearer ${token}` } })
    ).text();
    return seriesOf(text)['job_status_revision'];
  };
  await expect.poll(read).toBeGreaterThanOrEqual(revision);
  return text;
}

const seriesOf = (text: string): Record<string, number> =>
  Object.fromEntries(
    [...text.matchAll(/^latchkey_((?:job|partition)[^\n]*) (\S+)$/gm)].map(([, name, value]) => [name, Number(value)]),
  );

async function putAll(entries: readonly (readonly [key: string, value: unknown])[]): Promise<void> {
  for (let start = 0; start < entries.length; start += 500)
    await Promise.all(
      entries
        .slice(start, start + 500)
        .map(([key, value]) => admin.kv.put(key, typeof value === 'string' ? value : JSON.stringify(value))),
    );
}

const JOB = fc.record({
  outcome: fc.constantFrom('running', 'running', 'succeeded', 'failed', 'interrupted'),
  holder: fc.constantFrom('healthy', 'stalled', null),
  slot: fc.constantFrom('run', 'extra'),
  claim: fc.constantFrom(new Date(LONG_AGO_MS).toISOString(), new Date(LONG_AGO_MS).toISOString(), FUTURE),
  timeoutMs: fc.constantFrom(undefined, 1),
  zones: fc.subarray(['UTC', 'Asia/Tokyo']),
  isPaused: fc.boolean(),
  isReleased: fc.boolean(),
});

it('says of generated jobs what "latchkey jobs" says', async () => {
  await using healthy = await client();
  await using stalled = await client(STALLED);
  const generated = await fc.sample(JOB, { numRuns: 150, seed: 1 });
  for (const [index, job] of generated.entries()) {
    const keys = new CronKeys(`é${Math.floor(index / 3)}${['', '/run', '/lease-1'][index % 3]}`);
    const { fencingToken } =
      job.holder === null ? { fencingToken: 1 } : await { healthy, stalled }[job.holder].lock(keys.claim).acquire();
    const times = { fireTimeMs: LONG_AGO_MS, startedAtMs: LONG_AGO_MS, endedAtMs: LONG_AGO_MS + index };
    await admin.kv.put(keys.claim, job.claim);
    await putAll([
      [keys.job, { schedules: [{ ...SCHEDULE, sinceMs: 0, untilMs: null }] }],
      [keys[job.slot], { ...times, outcome: job.outcome, timeoutMs: job.timeoutMs, fencingToken, attempt: 1 }],
      [keys.pause, job.isPaused ? { author: 'ops', comment: null, atMs: 0 } : null],
      [keys.released, job.isReleased && job.holder === null ? fencingToken : 0],
      ...job.zones.map((timeZone, at) => [keys.replicas + at, { schedules: [{ ...SCHEDULE, timeZone }] }] as const),
    ]);
  }
  const { jobs } = await cli<{ jobs: JobStatus[] }>('jobs');
  expect(new Set(jobs.flatMap(({ problems }) => problems.map(({ kind }) => kind)))).toEqual(new Set(JOB_PROBLEM_KINDS));
  const expected = jobs.flatMap(({ name, lastSuccessAtMs, ...job }) => [
    [`job_needs_attention{job_name="${name}"}`, Number(job.needsAttention)],
    [`job_paused{job_name="${name}"}`, Number(job.paused !== null)],
    [`job_running{job_name="${name}"}`, Number(job.lastRun?.outcome === 'running')],
    [`job_replicas{job_name="${name}"}`, job.replicaCount],
    ...job.problems.map(({ kind }) => [`job_problem{job_name="${name}",kind="${kind}"}`, 1]),
    ...(lastSuccessAtMs === null
      ? []
      : [[`job_last_success_timestamp_seconds{job_name="${name}"}`, lastSuccessAtMs / 1_000]]),
  ]);
  const named = Object.entries(seriesOf(await scrape())).filter(([series]) => series.includes('job_name'));
  expect(Object.fromEntries(named)).toEqual(Object.fromEntries(expected));
});

it('follows a service, and still reports when it is gone', async () => {
  await using service = await client();
  await using stalled = await client(STALLED);
  await service.cron('billing', '0 0 29 2 *', () => undefined, { logger });
  const { endedAtMs } = await admin.job('billing').run();
  const options = { names: ['a/b', '\uFFFD', '😀'], settleMs: 0, logger };
  await service.partitions('feeds', options).join(({ signal }) => once(signal, 'abort'));
  await stalled.partitions('feeds-hung', options).join(({ signal }) => once(signal, 'abort'));
  const success = { 'job_last_success_timestamp_seconds{job_name="billing"}': Number(endedAtMs) / 1_000 };
  await expect
    .poll(async () => seriesOf(await scrape()))
    .toMatchObject({
      ...success,
      'job_needs_attention{job_name="billing"}': 0,
      'partitions{group_name="feeds",state="running"}': 3,
      'partition_group_needs_attention{group_name="feeds"}': 0,
      'partitions{group_name="feeds-hung",state="running"}': 3,
      'partition_group_problems{group_name="feeds-hung"}': 1,
    });
  await service.close();
  const series = seriesOf(await scrape());
  expect(series).toMatchObject({ ...success, 'job_problem{job_name="billing",kind="unscheduled"}': 1 });
  const { groups } = await cli<{ groups: GroupStatus[] }>('partitions');
  expect(groups.map(({ counts }) => counts)).toEqual(expect.arrayContaining([{ unassigned: 3 }, { running: 3 }]));
  for (const { name, counts } of groups) {
    expect(series[`partition_group_needs_attention{group_name="${name}"}`]).toBe(1);
    for (const [state, count] of Object.entries(counts))
      expect(series[`partitions{group_name="${name}",state="${state}"}`]).toBe(count);
  }
});

it('names only what the caller may read, and sums the rest', async () => {
  for (const name of ['öurs', 'theirs'])
    await putAll([
      [`cron/${name}`, FUTURE],
      [`partitions/${name}/count`, 1],
    ]);
  await cli('role', 'create', 'scraper');
  const { token } = await cli<{ token: string }>('token', 'create', 'scraper', '--role', 'scraper');
  const expectNames = async (names: readonly string[]): Promise<void> => {
    await scrape(ADMIN);
    const text = await scrape(token);
    const rest = 2 - names.length;
    expect(new Set(text.match(/öurs|theirs/g))).toEqual(new Set(names));
    expect(seriesOf(text)).toMatchObject({
      jobs: 2,
      job_needs_attention: rest,
      'job_problem{kind="blocked"}': rest,
      partition_group_needs_attention: rest,
    });
  };
  await expectNames([]);
  for (const kind of ['job', 'partitions']) await cli('role', 'grant', 'scraper', kind, 'öurs');
  await expectNames(['öurs']);
  for (const [verb, names] of [
    ['grant', ['öurs', 'theirs']],
    ['revoke', ['öurs']],
  ] as const) {
    for (const prefix of ['cron/', 'latchkey-jobs/', 'partitions/'])
      await cli('role', verb, 'scraper', 'read', 'key', prefix);
    await expectNames(names);
  }
});

it('stays valid and complete with odd names and garbage in the keys', { tags: ['promtool'] }, async () => {
  const fields =
    'schedules expression sinceMs outcome fireTimeMs entered lastSuccess endedAtMs unresolved missed names count failing toString';
  const objects = fc.object({ key: fc.constantFrom(...fields.split(' ')), maxDepth: 2 });
  const garbage = await fc.sample(objects, { numRuns: 600 });
  const names = [
    '',
    '"',
    '\\',
    'a\nb',
    '\r',
    '} 1',
    '$&',
    '__proto__',
    '😀',
    ...Array.from({ length: 50 }, (_, index) => `n${index}`),
  ];
  await putAll(
    names.flatMap((name) => [
      [`cron/${name}`, FUTURE] as const,
      ...['job', 'run', 'summary', 'lease-1'].map((key) => [`latchkey-jobs/${name}/${key}`, garbage.pop()] as const),
      ...['count', 'names', 'members/1', 'assigned/1'].map(
        (key) => [`partitions/${name}/${key}`, garbage.pop()] as const,
      ),
    ]),
  );
  // Each of these dates is searched for through many years.
  const schedules = Array.from({ length: 5_000 }, (_, index) => ({
    expression: `${index % 60} ${Math.floor(index / 100)} 0 31 2 *`,
    timeZone: 'UTC',
    sinceMs: index,
    untilMs: null,
  }));
  await putAll([
    ['latchkey-jobs/endless/job', { schedules }],
    ['cron/own', 'text'],
    ['partitions/own', ''],
    ['latchkey-jobs/own', '{'],
  ]);
  const text = await scrape();
  expect(seriesOf(text)).toMatchObject({
    job_status_complete: 1,
    jobs: names.length + 1,
    partition_groups: names.length,
    'job_problem{job_name="endless",kind="unreadable"}': 1,
  });
  const input = text.slice(text.indexOf('# HELP latchkey_job_status_complete'));
  expect(spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' })).toMatchObject({
    status: 0,
    stderr: '',
  });
  const distinct = new Set(input.match(/^latchkey_[^\n]*(?= \S+$)/gm));
  expect(input.match(/^latchkey_/gm)).toHaveLength(distinct.size);
});

it('names troubled jobs first beyond its limit, and says when it cannot read them all', async () => {
  const claims = (count: number, value: string): [string, string][] =>
    Array.from({ length: count }, (_, index) => [`cron/${index}`, value]);
  await putAll([...claims(MAX_NAMED.job, new Date(LONG_AGO_MS).toISOString()), ['cron/last', FUTURE]]);
  const text = await scrape();
  expect(text.match(/^latchkey_job_paused\{/gm)).toHaveLength(MAX_NAMED.job);
  expect(seriesOf(text)).toMatchObject({ job_status_complete: 1, 'job_needs_attention{job_name="last"}': 1 });
  await putAll([...claims(MAX_READ_SUBJECTS, FUTURE), ['partitions/feeds/count', 1]]);
  const series = seriesOf(await scrape());
  expect(series).toMatchObject({
    job_status_complete: 0,
    job_needs_attention: Number(series['jobs']) - MAX_NAMED.job,
    partition_groups: 1,
  });
});

it('works on a node that has no file for its thread, and without authentication', async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.stop());
  await using local = await connect({ endpoints: [node.url] });
  await local.kv.put('cron/billing', FUTURE);
  await expect
    .poll(async () => (await fetch(`${node.url}/metrics`)).text())
    .toContain('{job_name="billing",kind="blocked"} 1');
});
