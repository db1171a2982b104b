import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type ConfigClient, type Latchkey } from '@latchkey/sdk';
import { setTimeout as delay } from 'node:timers/promises';
import { DEFAULT_ROLLOUT_TIMEOUT_MS } from '@latchkey/contracts';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { callCli } from '../../support/in-process-cli.js';
import type { Ended } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';
import { LATCHKEY, startShell } from '../../support/shell.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';

/** No test waits for these to pass. */
const PATIENT = '--instance-timeout 1m';
const LONG_BAKE = `--bake 1h ${PATIENT}`;
const CONTROLS = '\x1b[2J\x9b';

const Limits = z.object({ max: z.number().positive(`max must be positive${CONTROLS}`) });

type Fleet = { readonly config: ConfigClient; readonly values: () => readonly number[] };

const file = join(scratchDirectory(), 'input.json');
let cluster: ServerCluster;
let clients: readonly [Latchkey, Latchkey];
beforeAll(async () => {
  const settings = { ...STEADY_LEADER, LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}` };
  cluster = await ServerCluster.start({ storage: 'memory', settings });
  const instance = (zone: string): Promise<Latchkey> =>
    connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000, clientName: `app-${zone}`, labels: { zone } });
  clients = await Promise.all([instance('a'), instance('b')]);
});
afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await cluster[Symbol.asyncDispose]();
});

const latchkey = (words: string): Promise<Ended> => callCli(cluster.endpoints, words.split(' '));
const json = async (words: string): Promise<unknown> => JSON.parse((await latchkey(`${words} --json`)).stdout);
const failure = (code: number, text: string): object => ({ code, stderr: expect.stringContaining(text) });

/** Two instances that read `limits`, whose `max` is 1 and must stay positive. */
async function fleetOf(namespace: string): Promise<Fleet> {
  const config = clients[0].config(namespace);
  await config.set('limits/max', 1);
  const lives = await Promise.all(
    clients.map((client) => client.config(namespace).live('limits', { validate: Limits })),
  );
  for (const live of lives) live.on('error', () => undefined);
  await expect.poll(async () => (await config.status()).instances).toHaveLength(2);
  return { config, values: () => lives.map(({ value }) => value.max) };
}

const reaches = (config: ConfigClient, phase: string): Promise<void> =>
  expect.poll(async () => (await config.rollouts())[0]?.phase).toBe(phase);

it('--wait gives an apply hook its hookTimeoutMs, unless it has a timeout of its own', async () => {
  const config = clients[0].config('slow');
  await config.set('limits/max', 1);
  const apply = ({ max }: { max?: number }) => max !== 1 && delay(DEFAULT_ROLLOUT_TIMEOUT_MS + 1_000);
  const live = await config.live('limits', { apply, hookTimeoutMs: 60_000 });
  expect((await latchkey('config set slow/limits/max 2 --wait')).code).toBe(0);
  expect((await latchkey('config set slow/limits/max 3 --wait --instance-timeout 200ms')).code).toBe(11);
  live.close();
});

it('--if-accepted exits with 11 while an instance cannot apply what it stored, and --wait does not say "accepted" of a hidden value', async () => {
  const apply = ({ max }: { max?: number }): void => {
    if (max === 2) throw new Error('no room');
  };
  writeFileSync(file, '{"limits": {"max": 2}}');
  const live = await clients[0].config('applied').live('limits', { apply });
  live.on('error', () => undefined);
  for (const advice of ['config undo', 'no room'])
    expect(await latchkey(`config import applied ${file} --if-accepted ${PATIENT}`)).toMatchObject({
      stdout: '',
      ...failure(11, advice),
    });
  await latchkey('config set applied/limits/max 3');
  const hidden = await latchkey(`config set applied/limits {"max":4} --force --wait ${PATIENT}`);
  expect(hidden).toMatchObject(failure(0, 'warning: SHADOWED'));
  expect(hidden.stdout).not.toContain('accepted');
  expect(await latchkey('config set applied/limits {"max":4} --strict')).toMatchObject(
    failure(10, 'nothing was written'),
  );
  await latchkey(`config set applied/limits {"max":4} --replace --strict --if-accepted ${PATIENT}`);
  expect(live.value).toEqual({ max: 4 });
});

it('config plan keeps text from files and instances inside its code blocks', async () => {
  await fleetOf('planned');
  writeFileSync(file, JSON.stringify({ limits: { max: 0, note: '\n```\n@team' } }));
  const { code, stdout } = await latchkey(`config plan planned ${file} --markdown`);
  expect(code).toBe(10);
  expect(stdout).toMatch(
    /^### Plan for `planned`: not accepted\n\n````diff\n.*\n.*@team"\n.*\n````\n\n````text\napp-a.*rejected\n.*positive.*\n(?:[^`].*\n)+````\n$/,
  );
  expect(stdout).not.toContain(CONTROLS);
  expect(await json('config set planned/limits/max 1 --dry-run --if-accepted')).toMatchObject({
    accepted: true,
    warnings: [{ code: 'NO_EFFECT', keys: ['limits/max'] }],
    instances: [{ name: 'app-a', verdict: 'unaffected', reason: null }, { name: 'app-b' }],
  });
});

it('--wait fails while an instance rejects what is stored, and config status says why', async () => {
  const { values } = await fleetOf('wait');
  expect((await latchkey(`config set wait/limits/max 2 --wait ${PATIENT}`)).stdout).toMatch(
    /accepted by 2 instances\n$/,
  );
  expect(values()).toEqual([2, 2]);
  expect((await latchkey('config set wait/unread 1 --wait')).stdout).toContain('no running instance');

  writeFileSync(file, '{"limits": {"max": 0}}');
  expect(await latchkey(`config import wait ${file}`)).toMatchObject(failure(10, 'must be positive'));
  const { code, stderr } = await latchkey(`config import wait ${file} --force --wait ${PATIENT}`);
  expect([code, stderr]).toEqual([11, expect.stringMatching(/is stored, but app-.* rejected it: .*must be positive/)]);
  const again = await latchkey(`config import wait ${file} --wait ${PATIENT} --json`);
  expect(JSON.parse(again.stderr)).toMatchObject({ error: { code: 'NOT_ACCEPTED', details: { problem: 'rejected' } } });
  await expect
    .poll(() => json('config status wait'))
    .toMatchObject({ instances: [{ state: 'rejected' }, { state: 'rejected' }] });
  const { stdout } = await latchkey('config status wait');
  expect(stdout).toMatch(
    /\napp-a .* limits +rejected .*\napp-b .*\n\nrejected by app-a@.*, app-b@.*max must be positive/,
  );
  expect((stdout + stderr).replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);

  expect(await latchkey('config set wait/limits/other 1')).toMatchObject(failure(11, 'is stored, but'));
  const advice = /latchkey (config undo .*)\n/.exec(stderr)?.[1];
  expect(await json(`${advice} --wait ${PATIENT}`)).toMatchObject({
    instances: [{ state: 'current' }, { state: 'current' }],
  });
});

it('--wait warns of an unused key as --if-accepted does, and stores it all the same', async () => {
  const { config } = await fleetOf('typo');
  const warningOf = ({ stderr }: Ended): string | undefined => /^warning: UNUSED.*/m.exec(stderr)?.[0];
  const checked = await latchkey(`config set typo/limits/tint 7 --if-accepted ${PATIENT}`);
  await config.delete('limits/tint');
  const waited = await latchkey(`config set typo/limits/tint 7 --wait ${PATIENT}`);
  expect(warningOf(waited)).toContain('limits/tint');
  expect(warningOf(waited)).toBe(warningOf(checked));
  expect(waited).toMatchObject({ code: 0, stdout: expect.stringMatching(/accepted by 2 instances\n$/) });
  expect((await config.get('limits/tint'))?.value).toBe(7);

  writeFileSync(file, '{"limits": {"hue": 1}}');
  expect(await json(`config import typo ${file} --wait ${PATIENT}`)).toMatchObject({
    warnings: [expect.stringContaining('UNUSED')],
    warningDetails: [{ code: 'UNUSED', keys: ['limits/hue'] }],
  });
  writeFileSync(file, '[{"key": "limits/tone", "value": 1}]');
  expect(warningOf(await latchkey(`config apply typo ${file} --wait --strict ${PATIENT}`))).toContain('limits/tone');
  for (const run of ['first', 'repeated'])
    expect(await latchkey(`config set typo/limits/max 2 --wait ${PATIENT}`), run).toMatchObject({
      stdout: expect.stringMatching(/accepted by 2 instances\n$/),
      stderr: '',
    });
});

it('--wait gives a validator only the new value of a key that exists', async () => {
  const config = clients[0].config('converted');
  await config.set('http/origins', 'x');
  const seen: unknown[] = [];
  const origins = z.preprocess(
    (given) => (seen.push(given), given),
    z.string().transform((text) => text.split(',')),
  );
  await config.live('http', { validate: z.object({ origins }) });
  await expect.poll(async () => (await config.status()).instances).toHaveLength(1);
  expect(await latchkey(`config set converted/http/origins x,y --wait ${PATIENT}`)).toMatchObject({ code: 0 });
  expect(new Set(seen)).toEqual(new Set(['x', 'x,y']));
});

it('config set refuses text that would be altered, unless it is forced', async () => {
  await clients[0].config('altered').import('{on: true, version: "1.9", ratio: 1}', { format: 'yaml' });
  for (const words of ['on False', 'version 1.10', 'commit 1234e56'])
    expect(await latchkey(`config set altered/${words}`)).toMatchObject(failure(10, '--force'));
  for (const words of ['ratio 0.50', 'version 1.10 --string', 'on False --force'])
    expect(await latchkey(`config set altered/${words}`)).toMatchObject({ code: 0 });
});

it('--wait tells a terminal that an unused key has no effect', { tags: ['linux', 'script'] }, async () => {
  await fleetOf('typed');
  const command = `${LATCHKEY} config set typed/limits/tint 7 --wait ${PATIENT}`;
  const { output } = await startShell(command, { pty: true, endpoints: cluster.endpoints }).ended;
  expect(output).toContain('seen by 2 instances, but not in full effect (UNUSED)');
});

describe('--if-accepted', () => {
  it('stores a change of every command only if the instances accept it', async () => {
    const { config } = await fleetOf('check');
    const stored = async (): Promise<unknown> => (await config.get('limits/max'))?.value;
    const { revision: first } = await config.set('limits/max', 1);
    const check = (words: string): Promise<Ended> => latchkey(`config ${words} --if-accepted ${PATIENT}`);
    writeFileSync(file, '[{"key": "limits/max", "value": -1}]');
    for (const words of ['set check/limits/max 0', 'delete check/limits/max', `apply check ${file}`, 'undo check']) {
      const { code, stdout, stderr } = await check(words);
      expect([code, stdout], words).toEqual([10, '']);
      expect(stderr).toMatch(/was aborted and stored nothing: app-[ab] .*rejected the change/);
      expect(stderr.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
    }
    expect(await stored()).toBe(1);

    writeFileSync(file, '{"limits": {"max": 3}}');
    for (const [words, value] of [
      ['set check/limits/max 2', 2],
      [`rollback check/limits/max --to ${first}`, 1],
      [`import check ${file}`, 3],
      [`rollback check --to ${first}`, 1],
      ['undo check', 3],
    ] as const) {
      const { stdout } = await check(words);
      expect(await stored(), words).toBe(value);
      expect(stdout).toContain(`revision ${(await config.get('limits/max'))?.revision})`);
    }
    expect(await json(`config import check ${file} --if-accepted`)).toMatchObject({ changes: [], rollout: null });
  });

  it('keeps conditions and secrets, and is refused where no instance can answer', async () => {
    const { config } = await fleetOf('guard');
    expect(await latchkey('config set guard/limits/max 2 --if-accepted --if-revision 0')).toMatchObject({ code: 5 });
    expect(await latchkey('config delete guard/limits/absent --if-accepted')).toMatchObject(
      failure(4, 'key not found'),
    );
    expect(await latchkey('config set guard/unread 1 --if-accepted')).toMatchObject(failure(1, 'no running instance'));
    const result = await latchkey(`config set guard/limits/key plain-text --secret --if-accepted ${PATIENT} -m why`);
    expect(JSON.stringify(result)).not.toContain('plain-text');
    expect(await config.history('limits/key')).toMatchObject([{ secret: true, comment: 'why' }]);
  });
});

it.each([
  ['--wait --if-accepted', 'cannot be used with'],
  ['--if-accepted --rollout 1', 'cannot be used with'],
  ['--dry-run --wait', 'cannot be used with'],
  ['--if-accepted --bake 1m', '--bake needs --rollout'],
  ['--label a=b', '--label needs --rollout'],
  ['--wait --detach', '--detach needs'],
  ['--instance-timeout 5s', '--instance-timeout needs'],
  ['--rollout 1,,2', 'such as 1,25%,100%'],
  ['--rollout 50%,25%', '--rollout: must not be smaller'],
  ['--rollout 100%,1', '--rollout: must not follow a stage of 100%'],
  ['--rollout 1 --bake 5', 'has no unit'],
  ['--rollout 1 --label a=b --label a=c', 'only one value of a'],
])('refuses %s', async (flags, reason) => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const { code, stderr } = await latchkey(`config rollback refused --to 1 ${flags}`);
  const told = stderr + write.mock.calls.map(([text]) => String(text)).join();
  write.mockRestore();
  expect([code, told]).toEqual([2, expect.stringContaining(reason)]);
});

describe('--rollout', () => {
  it('can be detached, inspected and aborted', async () => {
    const { config, values } = await fleetOf('detach');
    const started = await latchkey(
      `config set detach/limits/max 5 --rollout 1,100% --label zone=b --detach ${LONG_BAKE}`,
    );
    const id = /roll-out (\d+) has started; not stored yet/.exec(started.stdout)?.[1];
    await reaches(config, 'bake');
    expect(values()).toEqual([1, 5]);
    expect((await latchkey('rollout status detach')).stdout).toMatch(
      /limits\/max; stages 1,100%, bake 1 h, first on zone=b\n.*\nstage 1 of 2: baking on 1 of 2 .*\n~ limits\/max = 1 -> 5\n\nINSTANCE.*\napp-b@.* canary\napp-a@.* accepted\n$/,
    );
    expect(await latchkey('config set detach/limits/max 6 --if-accepted')).toMatchObject(
      failure(1, `status detach ${id}`),
    );
    expect((await latchkey(`rollout abort ${id} -m later`)).stdout).toContain('aborted on request: later');
    await expect.poll(values).toEqual([1, 1]);
    expect(await latchkey('rollout status detach --watch')).toMatchObject(failure(10, 'aborted during stage 1 of 2'));
    expect(await latchkey('rollout promote detach')).toMatchObject(failure(1, 'has been aborted'));
    expect((await latchkey('rollout list detach')).stdout).toMatch(
      /^ *ID .*\n *\d+ +detach .* aborted +1\/2 .*later\n$/,
    );
    expect(await latchkey('rollout status nowhere')).toMatchObject(failure(4, 'no roll-out of nowhere'));
  });

  it('says what a promotion by hand has skipped', async () => {
    const { config } = await fleetOf('hand');
    // With a label, the first 100% are not all instances.
    await latchkey(`config set hand/limits/max 5 --rollout 100%,2 --label zone=b --detach ${LONG_BAKE}`);
    await reaches(config, 'bake');
    expect((await latchkey('rollout promote hand')).stdout).toMatch(
      /promoted by hand before stage 1 of 2 had finished, when 1 of 2 instances had applied it; stored as revision \d+/,
    );
  });

  it('counts down on a terminal, and goes on after Ctrl-C', { tags: ['linux', 'script'] }, async () => {
    const { config } = await fleetOf('terminal');
    const command = `TERM=xterm exec ${LATCHKEY} config set terminal/limits/max 5 --rollout 1 ${LONG_BAKE}`;
    const shell = startShell(command, { pty: true, endpoints: cluster.endpoints });
    await shell.shows(/baking on 1 of 2 instances, [^\n]* left.\[Kstage 1 of 1: baking/);
    shell.type('\x03');
    const { code, output } = await shell.ended;
    expect(code).toBe(130);
    expect(await config.rollouts()).toMatchObject([{ phase: 'bake' }]);
    const abort = /abort it: +latchkey (.*)\n/.exec(output)?.[1];
    expect(await json(`${abort}`)).toMatchObject({ phase: 'aborted' });
  });

  // Last, because the killed node cannot return.
  it('is followed through the death of the leader', { tags: ['posix'] }, async () => {
    const { config } = await fleetOf('failover');
    const leader = await cluster.leader();
    const words = `config set failover/limits/max 5 --rollout 50%,100% ${LONG_BAKE}`;
    const endpoints = [...new Set([cluster.url(leader), ...cluster.endpoints])];
    const shell = startShell(`exec ${LATCHKEY} ${words}`, { pty: false, endpoints });
    await shell.shows(/\nstage 1 of 2: baking on 1 of 2 instances, .* left\n/);
    await cluster.kill(leader);
    await cluster.leader();
    expect(await json('rollout promote failover')).toMatchObject({ phase: 'promoted' });
    const revision = (await config.get('limits/max'))?.revision;
    const { code, output } = await shell.ended;
    expect(output).toContain(`failover/limits/max = 5 (revision ${revision})\n`);
    expect([code, output.replaceAll('\n', '')]).toEqual([0, expect.not.stringMatching(/\p{Cc}/u)]);
  });
});
