// Law: the printed command ends the problem, and does nothing else.
import { connect, type Latchkey } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';
import { runCli, runProcess } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { listOf, SILENT } from './asking.js';

async function start() {
  const cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const { endpoints } = cluster;
  const client: Latchkey = await connect({ endpoints, sessionTtlMs: 120_000 });
  onTestFinished(() => client.close());
  const problems = async () => (await listOf(cluster.url('n1'))).problems;
  const paste = async (command = ''): Promise<void> => {
    let ended;
    for (const each of command.split('; ')) ended = await runCli(endpoints, each.split(' ').slice(1));
    expect(ended).toMatchObject({ code: 0 });
  };
  return { endpoints, client, problems, paste };
}

const validate = z.looseObject({ limit: z.number().min(0), db: z.object({ port: z.number().min(1) }) });
const GOOD = { limit: 5, db: { port: 1 } };
type Writes = Readonly<Record<string, readonly (readonly [key: string, value: number])[]>>;
/** Each has a harmless write, which must stay. */
const WRITES: Writes = {
  twice: [
    ['limit', -1],
    ['cache/port', 7],
    ['limit', -2],
  ],
  'two-keys': [
    ['limit', -1],
    ['db/port', 0],
    ['cache/port', 7],
  ],
  'harmless-first': [
    ['cache/port', 7],
    ['db/port', 0],
    ['db/port', -1],
  ],
};

it.each(['runs', 'starts'])('takes back only the bad writes, for an instance that %s', async (state) => {
  const { endpoints, client, problems, paste } = await start();
  const startReplica = async (name: string): Promise<void> => {
    await using replica = await connect({ endpoints });
    await replica.config(name).live('', { validate });
  };
  for (const [name, writes] of Object.entries(WRITES)) {
    const config = client.config(name);
    await config.apply([
      { key: 'limit', value: 5 },
      { key: 'db/port', value: 1 },
    ]);
    if (state === 'runs') (await config.live('', { validate })).on('error', () => undefined);
    for (const [key, value] of writes) {
      await config.set(key, value, { force: true });
      if (state === 'starts') await startReplica(name).catch(() => undefined);
    }
    const { revision } = await config.set('note', 1, { force: true });
    if (state === 'starts') await expect(startReplica(name)).rejects.toThrow('invalid configuration');
    else await config.waitForInstances(revision).catch(() => undefined);
    await expect.poll(problems).toMatchObject([{ name }]);
    await paste((await problems())[0]?.command);
    await expect.poll(problems).toEqual([]);
    expect((await config.live('', { validate, report: false })).value).toEqual({
      ...GOOD,
      cache: { port: 7 },
      note: 1,
    });
  }
});

it('says what to do, and offers no command as the fix, if nothing tells which setting is bad', async () => {
  const { endpoints, client } = await start();
  const config = client.config('shop');
  for (const value of [1, 2]) for (const key of ['a', 'b']) await config.set(key, value, { force: true });
  await config.live('', { apply: () => Promise.reject(new Error('refused')) }).catch(() => undefined);
  const { stdout } = await runCli(endpoints, ['problems']);
  expect(stdout).toMatch(/No command ends this. What does: find the bad one.*\n {2}To see more: latchkey config diff/);
  expect(stdout).not.toContain('->');
});

it('offers no command that changes a value in use, loses a later write, or leaves the start failing', async () => {
  const { endpoints, client, problems } = await start();
  const max = z.number().max(100);
  const failToStart = async (name: string, shape: z.ZodRawShape): Promise<void> => {
    await using replica = await connect({ endpoints, clientName: 'v2' });
    await expect(replica.config(name).live('limits', { validate: z.object(shape) })).rejects.toThrow('invalid');
  };
  for (const name of ['in-use', 'lacking'])
    for (const value of [7, 500]) await client.config(name).set('limits/max', value);
  await client.config('in-use').live('');
  await failToStart('in-use', { max });
  await failToStart('lacking', { max, region: z.string() });
  for (const name of ['object', 'object-start']) {
    const config = client.config(name);
    await config.set('limits', { max: 7, frozen: false });
    if (name === 'object') (await config.live('limits', { validate: z.object({ max }) })).on('error', () => undefined);
    for (const frozen of [false, true]) await config.set('limits', { max: 500, frozen }, { force: true });
  }
  await failToStart('object-start', { max });
  const advice = async (): Promise<string[]> => (await problems()).map(({ command }) => command.split(' --')[0] ?? '');
  await expect
    .poll(async () => (await advice()).sort())
    .toEqual(['in-use', 'lacking', 'object', 'object-start'].map((name) => `latchkey config diff ${name}`));
});

it('does not take the lock from a run that only waits for another lock', async () => {
  const { endpoints, client, problems } = await start();
  await using other = await connect({ endpoints });
  await other.lock('books').acquire();
  const close = (): Promise<void> => client.lock('books').run(() => undefined);
  await client.cron('close', '* * * * * *', close, { timeoutMs: 100, logger: SILENT });
  const remedy = expect.stringContaining('waits for the lock books');
  await expect.poll(problems).toMatchObject([{ name: 'close', command: 'latchkey jobs close', remedy }]);
});

it.each([false, true, 'all'] as const)('ends a failed and a stuck run once, with catchUp %s', async (catchUp) => {
  const { client, problems, paste } = await start();
  const ran: string[] = [];
  let fault: (() => Promise<void>) | null = null;
  const work = ({ fireTime }: { fireTime: Date }): unknown => fault?.() ?? ran.push(fireTime.toISOString());
  await client.cron('bill', '0 3 1 1 *', work, { catchUp, timeoutMs: 1_000, logger: SILENT });
  let end = (): void => undefined;
  const hang = new Promise<void>((resolve) => (end = resolve));
  onTestFinished(() => end());
  const cases = [
    ['2020-01-01T03:00:00.000Z', () => Promise.reject(new Error('no bank')), /^latchkey jobs bill --rerun$/],
    ['2021-01-01T03:00:00.000Z', () => hang, /^latchkey unlock cron\/bill --fencing-token \d+; .* --rerun$/],
  ] as const;
  for (const [time, broken, wanted] of cases) {
    fault = broken;
    await client.job('bill').run({ fireTime: new Date(time) });
    fault = null;
    await expect.poll(async () => (await problems())[0]?.command).toMatch(wanted);
    await paste((await problems())[0]?.command);
    await paste('latchkey jobs bill --rerun');
    await expect.poll(problems).toEqual([]);
    expect(ran.splice(0)).toEqual([time]);
  }
});

it("shows and controls a job by the cluster's clock, although the host's is a year ahead", async () => {
  const { endpoints, client } = await start();
  await client.cron('bill', '0 3 1 1 *', () => undefined, { logger: SILENT });
  const skew = encodeURIComponent('const { now } = Date; Date.now = () => now() + 400 * 86_400_000;');
  const variables = { LATCHKEY_ENDPOINTS: endpoints.join(), NODE_OPTIONS: `--import=data:text/javascript,${skew}` };
  expect((await runProcess(['jobs'], variables)).stdout).toMatch(/^bill +ok /m);
  await runProcess(['jobs', 'bill', '--pause'], variables);
  expect((await client.job('bill').history()).map(({ kind }) => kind)).toEqual(['paused']);
});
