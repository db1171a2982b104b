import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { RolloutSummary } from '@latchkey/contracts';
import { runCli } from '../../support/cli.js';
import { Program, type Ended } from '../../support/launcher/program.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { SHORT_TTL_MS, STEADY_LEADER } from '../../support/stalls.js';

const INSTANCE = fileURLToPath(new URL('./instance.mjs', import.meta.url));
const BUILT_SDK = new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url).href;
const ROLL_OUT = ['--rollout', '1,100%', '--bake', '100ms', '--instance-timeout', '2m'];

let cluster: ServerCluster;
beforeAll(async () => {
  cluster = await ServerCluster.start({ storage: 'embedded', settings: STEADY_LEADER });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const setMax = (namespace: string, max: number, flags: readonly string[] = []): Promise<Ended> =>
  runCli(cluster.endpoints, ['config', 'set', `${namespace}/limits/max`, String(max), ...flags]);

async function storedMax(namespace: string): Promise<unknown> {
  return (await cluster.call<{ value: unknown }>(await cluster.leader(), `/v1/config/${namespace}/limits/max`)).value;
}

async function rolloutOf(namespace: string): Promise<RolloutSummary | undefined> {
  const path = `/v1/rollouts?namespace=${namespace}`;
  return (await cluster.call<{ rollouts: RolloutSummary[] }>(await cluster.leader(), path)).rollouts[0];
}

async function startInstance(namespace: string, sessionTtlMs: number): Promise<Program> {
  const options = { sdkUrl: BUILT_SDK, namespace, endpoints: cluster.endpoints, clientName: 'shop', sessionTtlMs };
  const program = Program.node([INSTANCE, JSON.stringify(options)]);
  onTestFinished(async () => void (await program.stop('SIGKILL')));
  await program.printed(/ready/);
  return program;
}

/** Three instances with a `max` of 10. */
async function startFleet(namespace: string, sessionTtlMs: number): Promise<readonly Program[]> {
  // Instances can report once the new cluster has raised its version.
  await expect.poll(() => rolloutOf(namespace)).toBeUndefined();
  expect(await setMax(namespace, 10)).toMatchObject({ code: 0 });
  return Promise.all([1, 2, 3].map(() => startInstance(namespace, sessionTtlMs)));
}

/** For each instance, all values that it has applied. */
const applied = (fleet: readonly Program[]): string[] =>
  fleet.map(({ stdout }) => stdout.match(/\d+/g)?.join(' ') ?? '').sort();

describe('a roll-out with real nodes, instances and the command line', () => {
  it('aborts a change that crashes its canary, and no other instance sees it', async () => {
    const fleet = await startFleet('crashing', SHORT_TTL_MS);
    const command = setMax('crashing', 5_000, ROLL_OUT);
    const canary = await Promise.race(fleet.map((instance) => instance.ended.then(() => instance)));
    const restarted = await startInstance('crashing', SHORT_TTL_MS);

    const { code, stdout, stderr } = await command;
    expect(code).toBe(10);
    expect(stdout + stderr).toContain(`pid ${canary.child.pid}) crashed or lost the cluster`);
    expect(await rolloutOf('crashing')).toMatchObject({ phase: 'aborted', stage: 1, canaryCount: 1 });
    expect(applied([...fleet, restarted])).toEqual(['10', '10', '10', '10 5000']);
    expect(await storedMax('crashing')).toBe(10);
  });

  it('takes a good change to every instance, although the leader is killed during the first bake', async () => {
    const fleet = await startFleet('good', 60_000);
    const command = setMax('good', 20, ROLL_OUT);
    await expect.poll(() => rolloutOf('good')).toMatchObject({ phase: 'bake', stage: 1 });

    await cluster.kill(await cluster.leader());
    await expect.poll(() => rolloutOf('good')).toMatchObject({ phase: 'bake', stage: 1 });
    expect(applied(fleet)).toEqual(['10', '10', '10 20']);
    await expect.poll(() => storedMax('good')).toBe(10);

    for (const { child } of fleet) child.stdin?.write('healthy\n');
    expect(await command).toMatchObject({ code: 0 });
    expect(await rolloutOf('good')).toMatchObject({ phase: 'promoted', stage: 2, appliedCount: 3 });
    expect(await storedMax('good')).toBe(20);
    // A later write shows that each has passed the promotion, without a second `apply` and without going back.
    expect(await setMax('good', 30, ['--wait', '--instance-timeout', '2m'])).toMatchObject({ code: 0 });
    await expect.poll(() => applied(fleet)).toEqual(['10 20 30', '10 20 30', '10 20 30']);
  });
});
