import { hostname } from 'node:os';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { connect, type CronContext, type Latchkey } from '@latchkey/sdk';
import { run, runCli, start } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

const NIGHT = '2020-01-01T00:00:00Z';
const HOSTILE = 'a\u001B[2J\nb';
const options = { logger: { warn() {}, error() {} } };

let cluster: ServerCluster;
let replica: Latchkey;
beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  replica = await connect({ endpoints: cluster.endpoints, clientName: 'billing', sessionTtlMs: 120_000 });
});
afterAll(async () => {
  await replica.close();
  await cluster[Symbol.asyncDispose]();
});

const cli = (line: string, ...words: string[]) => runCli(cluster.endpoints, [...line.split(' '), ...words]);
const json = async (line: string) => JSON.parse((await cli(`${line} --json`)).stdout);
const started = (line: string) => start(line.split(' '), { LATCHKEY_ENDPOINTS: cluster.url('n1') });
const refusal = (code: number, text: string) => ({ code, stdout: '', stderr: expect.stringContaining(text) });

/** A function whose runs last until `end` is called. */
function slowWork() {
  let end = (): void => undefined;
  const ended = new Promise<void>((resolve) => (end = resolve));
  return { work: vi.fn<() => Promise<void>>(() => ended), end };
}

it('reruns a failed fire time from its checkpoint, and then lists the job in one row again', async () => {
  const seen: unknown[] = [];
  const work = async ({ fireTime, checkpoint, save }: CronContext) => {
    seen.push([fireTime, checkpoint]);
    await save(seen.length);
    if (seen.length < 3) throw new Error(`no paper ${HOSTILE}`);
  };
  await replica.cron('bill', '0 0 29 2 *', work, options);
  const failed = await cli(`jobs bill --run --fire-time 2020-01-01T01:00+01:00 --author ada -m`, HOSTILE);
  expect(failed).toMatchObject(refusal(1, 'failed: Error: no paper'));
  expect(await json(`jobs bill --run --fire-time ${NIGHT}`)).toMatchObject({
    run: { outcome: 'failed', request: { author: expect.stringContaining(`@${hostname()}`) } },
  });
  const listed = await cli('jobs bill');
  expect(listed.stdout).toMatch(/\nbill +FAILED .*\nwarning: bill: Error: no paper.*\n$/);
  expect(listed.stderr).toContain('; 2 runs have failed');
  const { jobs, problems } = await json('jobs bill');
  expect(problems).toEqual([jobs[0].problems[0].message]);

  expect(await cli('jobs bill --run')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`${NIGHT} on billing@`),
  });
  expect(seen).toEqual([undefined, 1, 2].map((checkpoint) => [new Date(NIGHT), checkpoint]));
  expect((await cli('jobs bill')).stdout).toMatch(/^JOB .* INSTANCE\nbill +ok .* billing@\S+\n$/);
  const history = (await cli('jobs bill --history')).stdout;
  expect(history).toMatch(/^FIRE TIME.*\n\S+ +succeeded .*\n\S+ +failed .*\n\S+ +failed .* by ada: a.*no paper.*\n$/);
  expect(failed.stderr + listed.stdout + history).not.toContain('\u001B');
});

it('skips fire times during a pause, and removes the job only once it is retired', async () => {
  const work = vi.fn<() => void>();
  const job = await replica.cron('tick', '* * * * * *', work, options);
  await expect.poll(async () => (await replica.job('tick').status())?.lastSuccessAtMs).toBeTypeOf('number');
  expect(await cli('jobs tick --pause --author ada -m', HOSTILE)).toMatchObject({ code: 0, stdout: 'paused tick\n' });
  await expect
    .poll(async () => (await cli('jobs tick')).stdout)
    .toMatch(/\ntick +paused .*\nnote: tick was paused at \S+ by ada: a\\x1b\[2J\\x0ab\n$/);
  work.mockClear();
  const clock = vi.fn<() => void>();
  const other = await replica.cron('tock', '* * * * * *', clock, options);
  await expect.poll(() => clock.mock.calls.length).toBeGreaterThan(1);
  await other.stop();
  expect(work).not.toHaveBeenCalled();
  expect(await json('jobs tick --resume')).toMatchObject({ paused: false, changed: true });
  await expect.poll(() => work).toHaveBeenCalled();
  expect((await cli('jobs tick --resume')).stdout).toBe('tick was not paused\n');
  expect((await cli('jobs tick --history')).stdout).toMatch(/resumed .* skipped .* paused /s);

  expect(await cli('jobs tick --remove')).toMatchObject(refusal(5, 'still scheduled by 1 replica'));
  await job.stop();
  expect(await cli('jobs tick --run')).toMatchObject(refusal(5, 'no replica schedules it'));
  expect((await cli('jobs tick --remove --author bob')).stdout).toBe('removed tick\n');
  for (const flag of ['--json', '--run', '--pause', '--resume', '--remove'])
    expect(await cli('jobs tick', flag)).toMatchObject(refusal(4, 'there is no job tick'));
  expect((await json('jobs tick --history')).history).toMatchObject([{ kind: 'removed', author: 'bob' }]);
});

it('fails a pause that is stored, but that the replicas do not obey', async () => {
  await replica.kv.put('cron/old', NIGHT);
  expect(await cli('jobs old --pause')).toMatchObject(refusal(11, 'stored, but not obeyed: old still runs on'));
  expect((await cli('jobs old')).stdout).toMatch(/PAUSED.*is paused, but still runs.*shows only its last fire time/s);
});

it('waits for longer than a request may take, and fails a run that times out', async () => {
  const work = ({ signal }: CronContext) => new Promise((resolve) => signal.addEventListener('abort', resolve));
  await replica.cron('long', '0 0 29 2 *', work, { ...options, timeoutMs: 3_500 });
  expect(await cli('jobs long --run --timeout 3s')).toMatchObject(refusal(1, '] timed out'));
});

it('withdraws a waiting request on Ctrl-C', { tags: ['posix'] }, async () => {
  const { work, end } = slowWork();
  // With catchUp, an old claim starts a yearly job at once.
  await replica.kv.put('cron/busy', NIGHT);
  const job = await replica.cron('busy', '@yearly', work, { ...options, catchUp: true });
  await expect.poll(() => work).toHaveBeenCalled();
  const command = started('jobs busy --run');
  await command.printed(/waiting for the run of busy for \S+ on billing@\S+ to end/);
  await command.stop('SIGINT');
  expect(await command.ended).toMatchObject(refusal(130, 'the request was withdrawn'));
  end();
  await expect.poll(() => replica.job('busy').status()).toMatchObject({ state: 'ok', requested: null });
  await job.stop();
  expect(work).toHaveBeenCalledOnce();
});

it('leaves a run that has started to go on after Ctrl-C', { tags: ['posix'] }, async () => {
  const { work, end } = slowWork();
  await replica.cron('slow', '0 0 29 2 *', work, options);
  const command = started('jobs slow --run');
  await command.printed(/started the run of slow for \S+ on billing@/);
  expect(await cli('jobs slow --run')).toMatchObject(refusal(5, 'which has not ended'));
  await command.stop('SIGINT');
  expect(await command.ended).toMatchObject(refusal(130, '] goes on'));
  end();
  await expect.poll(() => replica.job('slow').history()).toMatchObject([{ outcome: 'succeeded' }]);
});

it.each([
  ['--run', 'needs the name of a job'],
  ['a --run --pause', 'cannot be used with'],
  ['a --history --remove', 'cannot be used with'],
  [`a --pause --fire-time ${NIGHT}`, '--fire-time needs --run'],
  ['a -m why', '--comment need'],
  ['a --history --author ada', '--comment need'],
  ['a --run --fire-time 2020-01-01', 'an offset'],
  ['a --run --fire-time 2020-02-30T00:00Z', 'does not exist'],
  ['a --run --fire-time 2999-01-01T00:00Z', 'is in the future'],
])('refuses jobs %s', async (line, message) => {
  expect(await cli(`jobs ${line}`)).toMatchObject(refusal(2, message));
});

it("takes controls only with the job's grant, and records the identity", async () => {
  await replica.close();
  const tokenWith = async (role: string, ...grants: string[]): Promise<string> => {
    await cli(`role create ${role}`);
    for (const grant of grants) await cli(`role grant ${role} ${grant}`);
    return (await json(`token create ${role} --role ${role}`)).token;
  };
  const team = await tokenWith('team', 'job mine');
  const viewer = await tokenWith('viewer', 'read key cron/mine', 'read key latchkey-jobs/mine/');
  await cli('auth enable');
  const as = (token: string, line: string) =>
    run(line.split(' '), { LATCHKEY_ENDPOINTS: cluster.url('n1'), LATCHKEY_TOKEN: token });
  await using own = await connect({ endpoints: cluster.endpoints, token: team });
  const work = vi.fn<() => void>();
  const job = await own.cron('mine', '0 0 29 2 *', work);
  for (const flag of ['--run', '--pause', '--resume']) {
    expect(await as(viewer, `jobs mine ${flag}`)).toMatchObject(refusal(9, 'latchkey role grant viewer job mine\n'));
    expect(await as(team, `jobs bill ${flag}`)).toMatchObject(refusal(9, 'latchkey role grant team job bill\n'));
    expect((await as(team, `jobs mine ${flag} --author ada`)).code).toBe(0);
  }
  expect(work).toHaveBeenCalledOnce();
  expect((await as(viewer, 'jobs mine --history')).stdout).toMatch(/^FIRE TIME.*\n(.* by team \(ada\)\n){3}$/);
  expect(await as(viewer, 'jobs bill --history')).toMatchObject(refusal(9, '"read key latchkey-jobs/bill/"'));
  await job.stop();
  expect(await as(viewer, 'jobs mine --remove')).toMatchObject(refusal(9, 'job mine\n'));
  await as(team, 'jobs mine --remove');
  expect(await own.job('mine').history()).toMatchObject([{ kind: 'removed', author: 'team' }]);
});
