// @module-tag postgres
// A dump is a copy, so the process starts a new history. `upgrade/standby-pair.test.ts` takes over the original.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type CronContext, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { run } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { launchNode } from '../../support/launcher/nodes.js';
import type { Program } from '../../support/launcher/program.js';
import { createDatabase, queryOnce } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { waitFor } from '../../support/wait-for.js';
import { isAtLeast } from '../releases.js';
import type { RecordedPair } from './capture/standby-store.js';
import { STANDBY_STORES } from './fixture.js';
import { returnTo } from './recorded-time.js';

const DAY_MS = 86_400_000;

describe.each(STANDBY_STORES)('the current build on the dump of $name', (fixtures) => {
  const recorded = fixtures.json<RecordedPair>('pair.json');
  const { schedule, fireTimeMs, folders } = recorded;
  let program: Program;
  let url: string;
  let client: Latchkey;

  beforeAll(async () => {
    const [database, [port]] = [await createDatabase(), await freePorts(1)];
    await queryOnce(database, fixtures.text('n1.sql'));
    expect(await queryOnce(database, 'SELECT id FROM latchkey.process')).toHaveLength(2);
    const settings = {
      LATCHKEY_STANDBY: 'true',
      LATCHKEY_DATABASE_URL: database,
      LATCHKEY_CLIENT_PORT: String(port),
    };
    program = launchNode({ ...settings, XDG_STATE_HOME: scratchDirectory() });
    url = `http://127.0.0.1:${port}`;
    await waitFor(
      () => program.output,
      async () => (await fetch(`${url}/readyz`)).ok || null,
      60_000,
    );
    client = await connect({ endpoints: [url], sessionTtlMs: 60_000, requestTimeoutMs: 60_000 });
  });
  afterAll(async () => {
    await client?.close();
    await program?.stop('SIGKILL');
  });

  const returnToCapture = (laterMs = 0): void => returnTo(recorded.capturedAtMs + laterMs);

  it('takes over from the listed processes, and tells from the origin that it has a copy', async () => {
    expect(program.output).toContain('its tables were restored or cloned');
    await using lock = await client.lock('held').acquire({ waitMs: 10_000 });
    expect(lock.fencingToken).toBeGreaterThan(recorded.fencingToken);
  });

  it.each(Object.entries(recorded.histories))('shows the history of the job %s', async (name, history) => {
    returnToCapture();
    expect(await client.job(name).history()).toMatchObject(history);
  });

  it.each([
    ['resumed', fireTimeMs],
    ['requested', fireTimeMs - DAY_MS],
  ])('resumes the job %s from its checkpoint', async (name, ms) => {
    returnToCapture();
    const calls: unknown[] = [];
    const work = ({ fireTime, checkpoint }: CronContext): unknown => calls.push([fireTime.getTime(), checkpoint]);
    await using _job = await client.cron(name, schedule, work, { catchUp: true });
    await expect
      .poll(() => client.job(name).status())
      .toMatchObject({ state: 'ok', lastRun: { outcome: 'succeeded' } });
    expect(calls).toEqual([[ms, { after: name }]]);
  });

  it('keeps a job paused, with its failure, and runs it on request', async () => {
    returnToCapture();
    const [controls, work] = [client.job('paused'), vi.fn<() => void>()];
    await using _job = await client.cron('paused', schedule, work, { catchUp: true });
    expect(await controls.status()).toMatchObject({
      paused: { author: 'ada', comment: 'incident 7' },
      problems: [{ kind: 'failed', message: expect.stringContaining('failed on purpose') }],
    });
    expect(await controls.run()).toMatchObject({ fireTimeMs, outcome: 'succeeded' });
    expect(work).toHaveBeenCalledOnce();
  });

  if (isAtLeast(fixtures, '0.7.0')) {
    it('has started beside the heartbeat of a pooled process', () => {
      expect(fixtures.text('n1.sql')).toMatch(/setval\('latchkey.heartbeat_1', \d{10,}/);
    });

    it('makes the retry that was waiting, with its count and checkpoint', async () => {
      returnToCapture(DAY_MS / 24);
      const [controls, work] = [client.job('retried'), vi.fn<(context: CronContext) => void>()];
      expect(await controls.status()).toMatchObject({ retrying: { fireTimeMs, attempt: 2, attempts: 3 } });
      await using _job = await client.cron('retried', schedule, work, { catchUp: true, retry: { attempts: 3 } });
      await expect.poll(() => controls.status()).toMatchObject({ lastRun: { outcome: 'succeeded' } });
      expect(work.mock.calls).toMatchObject([[{ fireTime: new Date(fireTimeMs), attempt: 2, checkpoint: 'half' }]]);
    });

    it('works off a backlog, and keeps the failed fire time until it is rerun', async () => {
      returnToCapture(2 * DAY_MS);
      const [controls, calls] = [client.job('owed'), [] as string[]];
      const work = ({ fireTime, checkpoint = 'start' }: CronContext): unknown =>
        calls.push(`day ${(fireTime.getTime() - fireTimeMs) / DAY_MS} from ${checkpoint}`);
      await using _job = await client.cron('owed', schedule, work, { catchUp: 'all' });
      await expect
        .poll(() => controls.status())
        .toMatchObject({
          lastRun: { fireTimeMs: fireTimeMs + 2 * DAY_MS, outcome: 'succeeded' },
          unresolved: [{ fireTimeMs, outcome: 'failed' }],
        });
      await controls.run();
      expect(calls).toEqual(['day 1 from start', 'day 2 from start', 'day 0 from half']);
    });
  }

  it('knows the source, the base and the form of each synced key', async () => {
    const sync = (source: string, from: string = '', to: string = '') => {
      const folder = scratchDirectory();
      for (const [name, text] of Object.entries(folders[source] ?? {}))
        writeFileSync(join(folder, name), text.replace(from, to));
      return run(['config', 'sync', folder, '--source', source], { LATCHKEY_ENDPOINTS: url });
    };
    const settings = async (): Promise<unknown> => {
      using live = await client.layers(['base', 'shop']).live('');
      return live.value;
    };
    for (const source of Object.keys(folders))
      expect(await sync(source)).toMatchObject({ code: 0, stdout: expect.stringContaining('nothing to write') });
    expect(await settings()).toEqual(recorded.settings);
    expect(await sync('shop', 'hi', 'bye')).toMatchObject({
      code: 10,
      stdout: expect.stringContaining('incident 7'),
    });
    expect(await sync('shop', 'both: 1', 'both: 2')).toMatchObject({
      code: 10,
      stdout: expect.stringContaining('platform'),
    });
    expect(await sync('shop', '80', '81')).toMatchObject({ code: 0 });
    expect(await sync('platform', 'both: 1\ndb: {host: b', 'db: {host: c')).toMatchObject({ code: 0 });
    expect(await settings()).toEqual({ ...recorded.settings, PORT: 81, db: { host: 'c', port: 2 } });
  });
});
