import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { STALLED_LABEL } from '@latchkey/contracts';
import { connect, type CronContext } from '@latchkey/sdk';
import { run, runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { endAbruptly } from '../../../apps/sdk/src/test-support/end-abruptly.js';

let cluster: ServerCluster;
beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const logger = { warn() {}, error() {} };
const cli = (line: string) => runCli(cluster.endpoints, line.split(' '));
const shown = (line: string) => async () => (await cli(line)).stdout.replaceAll(/ +/g, ' ');

async function client(clientName: string) {
  const latchkey = await connect({ endpoints: cluster.endpoints, clientName, sessionTtlMs: 120_000 });
  onTestFinished(() => endAbruptly(latchkey));
  return latchkey;
}

it('shows what is running, failing, moving and unassigned, and resets a group only without members', async () => {
  const [a, other] = [await client('a'), await client('other')];
  await other.kv.put('partitions/foreign/key', 'text');
  await other.lock('partitions/feeds/held').acquire();
  const group = await a
    .partitions('feeds', { names: ['a/b', 'bad', 'held', 'spare'], max: 3, settleMs: 0, logger })
    .join(({ name, save }) => (name === 'bad' ? Promise.reject(new Error('no \u001B[2J feed')) : save(1)));
  await expect
    .poll(shown('partitions'))
    .toBe('GROUP MEMBERS SHARES PARTITIONS\nfeeds 1 2 1 failing, 1 unassigned, 1 moving, 1 running\n');
  // A failing partition has no owner for a moment, each time that it gets a new token.
  await expect
    .poll(shown('partitions feeds'))
    .toMatch(
      /2 settled, coordinator a@.*bad failing a@\S+ Error: no .*spare unassigned -\nheld moving \w+ to a@.*a\/b running a@/s,
    );
  expect(await shown('partitions feeds')()).not.toContain('\u001B');
  expect([(await cli('partitions feeds --reset')).code, (await cli('partitions foreign --reset')).code]).toEqual([
    5, 4,
  ]);
  await group.leave();
  expect(await shown('partitions')()).toContain('feeds: no replica is a member');
  expect((await cli('partitions feeds --reset')).code).toBe(0);
  expect((await a.kv.range({ prefix: 'partitions/' })).count).toBe(1);
});

it('counts a group of several pages, and finds the group behind its checkpoints', async () => {
  const a = await client('a');
  const large = await a.partitions('large', { count: 2_600, settleMs: 0, logger }).join(({ save }) => save(1));
  await a.partitions('small', { count: 1, settleMs: 0 }).join(() => undefined);
  await expect.poll(() => large.owned.length).toBe(2_600);
  await expect.poll(shown('partitions')).toContain('large 1 2600 2600 running\nsmall 1 1 1 running');
});

it('tells running, crashed, failed, missed and unrecorded runs apart', async () => {
  const [a, b] = [await client('a'), await client('b')];
  await a.cron('slow', '* * * * * *', () => new Promise(() => undefined), { logger });
  await b.cron('slow2', '*/2 * * * * *', () => Promise.reject(new Error('no paper')), { logger });
  await expect
    .poll(shown('jobs slow'))
    .toMatch(/\nslow OVERDUE [* ]+UTC 1 \S+Z \S+Z running - a@\S+\nwarning: slow is still running .*\n$/);
  await endAbruptly(a);
  expect(await shown('jobs slow')()).toMatch(/UTC 0 - \S+ crashed.*scheduled by no replica/s);
  await expect.poll(shown('jobs slow2')).toMatch(/failed .* b@.*slow2: Error: no paper/s);
  await b.kv.put('cron/foreign', 'text');
  await b.kv.put('cron/old', '2020-01-01T00:00:00.000Z');
  await b.cron('old', '0 0 29 2 *', () => undefined);
  expect(JSON.parse((await cli('jobs --json')).stdout).jobs).toMatchObject([
    { name: 'old', state: 'missed', lastRun: { outcome: 'unrecorded' }, missedSinceMs: Date.parse('2020-02-29') },
    { name: 'slow', lastRun: { outcome: 'crashed' } },
    { name: 'slow2' },
  ]);
  expect((await cli('jobs foreign')).code).toBe(4);
});

it('flags a run on a stalled instance, but not one that has released its lock', async () => {
  const labels = { [STALLED_LABEL]: '2020-01-01T00:00:00.000Z' };
  await using stalled = await connect({ endpoints: cluster.endpoints, labels });
  const healthy = await client('healthy');
  // With catchUp, an old claim starts a yearly job at once.
  for (const name of ['hung', 'released']) await healthy.kv.put(`cron/${name}`, '2020-01-01T00:00:00.000Z');
  const options = { catchUp: true, logger };
  const released = vi.fn<() => void>();
  await stalled.cron('hung', '@yearly', () => new Promise(() => undefined), options);
  const release = ({ lock }: CronContext) => lock.release().then(() => new Promise(() => released()));
  await healthy.cron('released', '@yearly', release, options);
  await expect.poll(shown('jobs hung')).toMatch(/\nhung STALLED .*blocked since 2020-01-01T00:00:00Z/s);
  expect(JSON.parse((await cli('jobs hung --json')).stdout)).toMatchObject({
    jobs: [{ state: 'stalled', stalledSinceMs: Date.parse('2020-01-01') }],
    problems: [expect.stringContaining('blocked since')],
  });
  await expect.poll(() => released).toHaveBeenCalled();
  expect(await shown('jobs released')()).toMatch(/\nreleased running .* running - healthy@\S+\n$/);
});

it('lists only what a narrow token may read', async () => {
  const a = await client('a');
  for (const name of ['mine', 'theirs']) {
    await (await a.partitions(name, { count: 1 }).join(() => undefined)).leave();
    await (await a.cron(name, '@yearly', () => undefined)).stop();
  }
  await endAbruptly(a);
  for (const line of ['role create team', 'role grant team job mine', 'role grant team partitions mine'])
    await cli(line);
  const { token } = JSON.parse((await cli('token create team --role team --json')).stdout);
  for (const line of ['role create old', 'role grant old read key cron/']) await cli(line);
  const old = JSON.parse((await cli('token create old --role old --json')).stdout).token;
  await cli('auth enable');
  for (const words of [['jobs'], ['jobs', 'old']])
    expect((await run(words, { LATCHKEY_ENDPOINTS: cluster.url('n1'), LATCHKEY_TOKEN: old })).stdout).toMatch(
      /\nold +unknown .* 2020-01-01T00:00:00Z +unrecorded/,
    );
  for (const [command, field] of [
    ['jobs', 'jobs'],
    ['partitions', 'groups'],
  ] as const) {
    const { stdout, stderr } = await run([command, '--json'], {
      LATCHKEY_ENDPOINTS: cluster.url('n1'),
      LATCHKEY_TOKEN: token,
    });
    expect([JSON.parse(stdout)[field], stderr]).toMatchObject([
      [{ name: 'mine' }],
      expect.stringContaining('only what'),
    ]);
  }
});
