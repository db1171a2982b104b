// Jobs with `retry`, `catchUp: 'all'` or an interval, and frequent ones, beside the replicas and the CLI of 0.6.0.
import { execFile } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '@latchkey/sdk';
import { reportOf, simulate } from '../../simulator/index.js';
import { OLDER } from '../../simulator/jobs/older-sdk.js';
import { callCli } from '../../support/in-process-cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { RELEASE_0_6 } from './released-build.js';

const SEEDS = 12;
const PATIENCE = { timeout: 120_000, interval: 200 };

it('simulated jobs keep every invariant through deploys and rollbacks of 0.6.0', { timeout: 600_000 }, async () => {
  OLDER.sdk = await import(new URL('core.js', pathToFileURL(RELEASE_0_6.sdk)).href);
  onTestFinished(() => void (OLDER.sdk = null));
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const result = await simulate({ profile: 'periods', seed, seconds: 150 }, ({ what }) => seen.add(what));
    if (result.violation !== null) expect.fail(reportOf(result));
  }
  expect([...seen]).toEqual(expect.arrayContaining(['job runs on 0.6', 'job retries', 'job dismiss done']));
});

it('the CLI of 0.6.0 shows and controls them on its own node, and loses no run', { timeout: 300_000 }, async () => {
  await using cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
  cluster.startNode('n1', { entry: RELEASE_0_6.server });
  const { endpoints } = cluster;
  await using client = await vi.waitFor(() => connect({ endpoints }), PATIENCE);
  const older = async (...words: string[]) => {
    const env = { LATCHKEY_ENDPOINTS: endpoints.join() };
    return JSON.parse(
      (await promisify(execFile)(process.execPath, [RELEASE_0_6.cli, 'jobs', ...words, '--json'], { env })).stdout,
    );
  };
  const current = async (...words: string[]) => (await callCli(endpoints, ['jobs', ...words])).stdout;
  const options = { catchUp: 'all', compactHistory: true, logger: { warn() {}, error() {} } } as const;
  const fail = () => Promise.reject(new Error('no bank'));
  const tokens: number[] = [];
  await client.cron('billing', '@every 1s', ({ fencingToken }) => tokens.push(fencingToken) === 1 && fail(), options);
  await client.cron('export', '@every 1s', fail, { ...options, retry: { attempts: 2, backoffMs: 600_000 } });
  await vi.waitFor(() => expect(tokens.length).toBeGreaterThan(33), PATIENCE);

  expect((await older()).jobs).toMatchObject([{ needsAttention: true }, { needsAttention: false }]);
  expect(await current('export')).toMatch(/export +retrying .*\nnote: export is retrying \S+ attempt 2 of 2 is due at/);
  expect((await older('billing', '--history')).history).toHaveLength(30);
  await older('billing', '--pause');
  await vi.waitFor(async () => expect((await client.job('billing').status())?.state).toBe('paused'), PATIENCE);
  const runs = (await client.job('billing').history()).filter((event) => event.kind === 'run');
  expect(runs.slice(0, 25).map(({ fencingToken }) => fencingToken)).toEqual(tokens.toReversed().slice(0, 25));

  expect(await current('billing', '--dismiss', '--author', 'ada')).toContain('dismissed the failed and missed');
  expect(await current('billing', '--history')).toMatch(/dismissed .* by ada/);
  expect((await older('billing')).jobs).toMatchObject([{ needsAttention: false }]);
  expect((await callCli(endpoints, ['jobs', 'billing', '--dismiss'])).code).toBe(5);
});
