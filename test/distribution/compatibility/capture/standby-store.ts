// A pair's roster, origin and heartbeats, the records of job controls and options, and the sources of syncs.
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type * as Sdk from '@latchkey/sdk';
import pg from 'pg';
import { freePorts } from '../../../support/launcher/free-ports.js';
import { launchNode } from '../../../support/launcher/nodes.js';
import type { Program } from '../../../support/launcher/program.js';
import { Pooler } from '../../../support/poolers.js';
import { waitFor } from '../../../support/wait-for.js';
import { copyStore, isReady, START_TIMEOUT_MS, type Files, type RunningNode } from './capture-data.js';
import { dailySoon, type RecordedJobs } from './job-workload.js';

export type RecordedPair = RecordedJobs & {
  readonly capturedAtMs: number;
  /** Of the lock `held`, which the dump has. */
  readonly fencingToken: number;
  readonly histories: Readonly<Record<string, readonly Sdk.JobEvent[]>>;
  /** By source, the files that it has last synced. */
  readonly folders: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly settings: Readonly<Record<string, unknown>>;
};

const FOLDERS = {
  platform: { 'base.yaml': 'region: eu\nboth: 1\ndb: {host: b, port: 2}\n' },
  shop: { 'base.yaml': 'banner: hi\nboth: 1\ngone: 1\n', 'shop.env': 'PORT=80\n' },
};
const WHO = { author: 'ada', comment: 'incident 7' };
const OPTIONS = { catchUp: true, logger: { warn: () => undefined, error: () => undefined } };

/** Runs two processes with `LATCHKEY_STANDBY` in a new database on the Postgres of a node, and dumps it while both are listed. The standby is behind a pooler. */
export async function captureStandbyStore(
  release: string,
  sdk: typeof Sdk,
  [node]: readonly RunningNode[],
): Promise<Files> {
  if (node?.databaseUrl === undefined) throw new Error('the node has no Postgres');
  const url = new URL(node.databaseUrl);
  const admin = new pg.Pool({ connectionString: url.href });
  await admin.query('CREATE DATABASE pair');
  await admin.end();
  url.pathname = '/pair';
  const programs: Program[] = [];
  const folder = mkdtempSync(join(tmpdir(), 'latchkey-capture-'));
  await using pooler = await Pooler.pgbouncer(url.href, { folder });
  const start = async (database: string): Promise<string> => {
    const [port] = await freePorts(1);
    const settings = { LATCHKEY_STANDBY: 'true', LATCHKEY_DATABASE_URL: database, LATCHKEY_CLIENT_PORT: String(port) };
    const entry = join(release, 'dist/server/bundle/main.js');
    programs.push(launchNode({ ...settings, XDG_STATE_HOME: node.directory }, { entry }));
    await waitFor('a process', async () => (await isReady(`http://127.0.0.1:${port}`)) || null, START_TIMEOUT_MS);
    return `http://127.0.0.1:${port}`;
  };
  try {
    const [active, standby] = [await start(url.href), await start(pooler.url)];
    await using client = await sdk.connect({ endpoints: [standby], sessionTtlMs: 600_000, clientName: 'jobs' });
    await writeSources(client, join(node.directory, 'sources'), (...words) =>
      promisify(execFile)(process.execPath, [
        join(release, 'dist/cli/apps/cli/src/main.js'),
        '--endpoints',
        active,
        ...words,
      ]),
    );
    const jobs = dailySoon();
    await Promise.all([writeControls(client, jobs), writeOptions(client, jobs)]);
    const { fencingToken } = await client.lock('held').acquire();
    const histories: Record<string, readonly Sdk.JobEvent[]> = {};
    for (const name of ['resumed', 'requested', 'paused', 'retried', 'owed', 'frequent'])
      histories[name] = await client.job(name).history();
    using live = await client.layers(['base', 'shop']).live<RecordedPair['settings']>('');
    const expected = {
      ...jobs,
      capturedAtMs: Date.now(),
      fencingToken,
      histories,
      folders: FOLDERS,
      settings: live.value,
    };
    return { ...copyStore('n1', { databaseUrl: url.href }), 'pair.json': expected satisfies RecordedPair };
  } finally {
    await Promise.all(programs.map((program) => program.stop('SIGKILL')));
    rmSync(folder, { recursive: true });
  }
}

/** Leaves a shared key, a hand edit, a deletion, an adopted type, and an object that was set by hand and adopted. */
async function writeSources(
  client: Sdk.Latchkey,
  root: string,
  cli: (...words: string[]) => Promise<unknown>,
): Promise<void> {
  const sync = async (source: string, files: Readonly<Record<string, string>>): Promise<void> => {
    mkdirSync(join(root, source), { recursive: true });
    for (const [name, text] of Object.entries(files)) writeFileSync(join(root, source, name), text);
    await cli('config', 'sync', join(root, source), '--source', source);
  };
  const base = client.config('base');
  await client.config('shop').set('PORT', 80);
  await sync('platform', { 'base.yaml': 'db: {host: a, port: 1}\n' });
  await base.set('db', { host: 'b', port: 2 }, { replace: true });
  for (const [source, files] of Object.entries(FOLDERS)) await sync(source, files);
  await base.set('banner', 'closed', WHO);
  await base.delete('gone');
}

/** `resumed` and `requested` end with a run that was stopped after a checkpoint, and `paused` with a failure and a pause. */
async function writeControls(client: Sdk.Latchkey, { schedule, fireTimeMs }: RecordedJobs): Promise<void> {
  const done = new Set<string>();
  const works: Record<string, (context: Sdk.CronContext) => Promise<void>> = {
    resumed: (context) => saveAndWait('resumed', context),
    requested: async (context) =>
      context.fireTime.getTime() < fireTimeMs ? saveAndWait('requested', context) : undefined,
    paused: () => Promise.reject(new Error('failed on purpose')),
  };
  async function saveAndWait(name: string, { save, signal }: Sdk.CronContext): Promise<void> {
    await save({ after: name });
    done.add(name);
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
  }
  const jobs = await Promise.all(
    Object.entries(works).map(([name, work]) => client.cron(name, schedule, work, OPTIONS)),
  );
  for (const name of ['requested', 'paused'])
    await waitFor(name, async () => (await client.job(name).status())?.lastRun?.endedAtMs, 60_000);
  await client.job('paused').pause(WHO);
  const waiting = new AbortController();
  const request = client
    .job('requested')
    .run({ ...WHO, fireTime: new Date(fireTimeMs - 86_400_000), signal: waiting.signal });
  await waitFor('the checkpoints', () => done.size === 2 || null, 60_000);
  waiting.abort();
  await Promise.allSettled([request]);
  await Promise.all(jobs.map((job) => job.stop()));
}

/** `retried` waits an hour for its second attempt, `owed` has a failed fire time, and `frequent` has a compact history. */
async function writeOptions(client: Sdk.Latchkey, { schedule }: RecordedJobs): Promise<void> {
  const fail = async ({ save }: Sdk.CronContext): Promise<void> => {
    await save('half');
    throw new Error('failed on purpose');
  };
  const jobs = await Promise.all([
    client.cron('retried', schedule, fail, { ...OPTIONS, retry: { attempts: 3, backoffMs: 3_600_000 } }),
    client.cron('owed', schedule, fail, { ...OPTIONS, catchUp: 'all' }),
    client.cron('frequent', '@every 1s', () => undefined, { ...OPTIONS, compactHistory: true }),
  ]);
  for (const name of ['retried', 'owed'])
    await waitFor(name, async () => (await client.job(name).status())?.lastRun?.endedAtMs, 60_000);
  await Promise.all(jobs.map((job) => job.stop()));
}
