import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { connect, type Latchkey } from '@latchkey/sdk';
import { run } from '../../support/cli.js';
import type { Ended } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';
import type { RecordedJobs } from './capture/job-workload.js';
import type { Fixtures } from './fixture.js';
import { returnTo } from './recorded-time.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** Declares the tests in which the current SDK and CLI go on from what `writeJobs` has left in the cluster at `url`. */
export function testResumedJobs(fixtures: Fixtures, url: () => string): void {
  const { token = '' } = fixtures.expected;
  const { schedule, fireTimeMs } = fixtures.json<RecordedJobs>('jobs.json');
  const open = (): Promise<Latchkey> =>
    connect({ endpoints: [url()], token, sessionTtlMs: 60_000, requestTimeoutMs: 60_000 });
  const cli = (...args: string[]): Promise<Ended> => run(args, { LATCHKEY_ENDPOINTS: url(), LATCHKEY_TOKEN: token });

  it('refuses another count for the stored partitions', async () => {
    await using client = await open();
    await expect(client.partitions('outbox', { count: 3 }).join(() => undefined)).rejects.toThrow(/count/);
  });

  it.each([
    ['outbox', { count: 2 }, ['0', '1']],
    ['tenants', { names: ['eu/shop', '100%'] }, ['eu/shop', '100%']],
  ])('resumes the partitions of %s from their checkpoints', async (group, options, names) => {
    await using client = await open();
    const resumed = new Map<string, unknown>();
    await using _member = await client
      .partitions(group, { ...options, settleMs: 0 })
      .join(({ name, checkpoint }) => void resumed.set(name, checkpoint));
    await expect.poll(() => resumed.size).toBe(names.length);
    expect(resumed).toEqual(new Map(names.map((name) => [name, { after: name }])));
    expect((await cli('partitions')).stdout).toContain(group);
  });

  it('does not repeat what the SDK or the CLI has run once', async () => {
    await using client = await open();
    const work = vi.fn(() => 'ran');
    expect(await client.runOnce('migrate/v1', work)).toEqual({ tables: 3 });
    await client.runOnce('seed', work);
    expect(work).not.toHaveBeenCalled();
    expect(await cli('once', 'seed', '--', 'echo', 'ran')).toMatchObject({ code: 0, stdout: '' });
    expect(await client.runOnce('migrate/v2', work)).toBe('ran');
  });

  /** The fire times that a replica catches up on if it starts at `nowMs`. */
  async function caughtUp(name: string, nowMs: number): Promise<number[]> {
    returnTo(nowMs);
    await using client = await open();
    // A replica decides under the job's lock whether a fire time needs a run.
    const lock = client.lock(`cron/${name}`);
    const holds = async (): Promise<number> => (await lock.history()).length;
    const before = await holds();
    const fireTimes: number[] = [];
    await using _job = await client.cron(name, schedule, ({ fireTime }) => fireTimes.push(fireTime.getTime()), {
      catchUp: true,
    });
    await expect.poll(holds).toBeGreaterThan(before);
    await expect.poll(() => lock.inspect()).toMatchObject({ holders: [] });
    return fireTimes;
  }

  it.each([
    ['report', /succeeded/i],
    ['broken', /failed on purpose/],
  ])('shows the last run of the cron job %s, does not repeat it, and catches up on the next', async (name, outcome) => {
    expect((await cli('jobs', name, '--json')).stdout).toMatch(outcome);
    expect(await caughtUp(name, fireTimeMs + HOUR_MS)).toEqual([]);
    expect(await caughtUp(name, fireTimeMs + DAY_MS + HOUR_MS)).toEqual([fireTimeMs + DAY_MS]);
  });

  it('syncs a changed file from the stored base, and keeps the hand edits', async () => {
    const folder = scratchDirectory();
    const sync = (text: string): Promise<Ended> => {
      writeFileSync(join(folder, 'synced.yaml'), text);
      return cli('config', 'sync', folder);
    };
    const conflict = await sync('edited: 2\ndeleted: 1\nchanged: 1\ndropped: 1\n');
    expect(conflict).toMatchObject({ code: 10, stdout: expect.stringMatching(/edited is in conflict.*incident/) });
    expect(await sync('edited: 1\ndeleted: 1\nchanged: 2\n')).toMatchObject({ code: 0 });
    await using client = await open();
    expect(await client.config('synced').getAll()).toMatchObject([
      { key: 'changed', value: 2 },
      { key: 'edited', value: 50 },
    ]);
  });
}
