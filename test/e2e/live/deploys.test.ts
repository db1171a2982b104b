import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { coreOf, Fleet, Limits, type Instance } from './fleet.js';

const BAKE_MS = 5_000;

async function baking(count: number, stages: readonly (number | '100%')[]) {
  const fleet = await Fleet.start();
  const instances: Instance[] = [];
  while (instances.length < count) instances.push(await fleet.add());
  const rollout = await fleet.roll(2, { stages, bakeMs: BAKE_MS });
  await fleet.pass(500);
  return { fleet, instances, rollout };
}

describe.each([[[1]], [['100%']]] as const)('a roll-out to %j', (stages) => {
  it.each(['start first', 'stop first', 'stop all first'])('survives a deploy: %s', async (order) => {
    const { fleet, instances, rollout } = await baking(3, stages);
    const fresh: Instance[] = [];
    const start = async () => fresh.push(await fleet.add());
    if (order === 'stop all first') for (const { client } of instances) await fleet.finish(client.close());
    for (const { client } of instances) {
      if (order === 'start first') await start();
      await fleet.pass(1_000);
      await fleet.finish(client.close());
      await fleet.pass(1_000);
      if (order !== 'start first') await start();
    }
    expect(await fleet.ended(rollout)).toMatchObject({ phase: 'promoted', instanceCount: 3 });
    expect(fresh.map(({ applied }) => applied)).toEqual(fresh.map(() => [1, 2]));
  });

  it.each([true, false])('aborts for a value that makes canaries exit (restarted: %s)', async (isRestarted) => {
    const fleet = await Fleet.start();
    let exitCount = 0;
    const start = async (): Promise<void> => {
      const client = await fleet.cluster.connect();
      const exit = async (): Promise<void> => {
        exitCount += 1;
        await client.close();
        if (isRestarted) await start();
      };
      await client
        .config('app')
        .live<{ max: number }>('limits', { apply: ({ max }) => void (max === 2 && exit().catch(String)) });
    };
    for (let count = 0; count < 6; count += 1) await fleet.finish(start());
    const status = await fleet.ended(await fleet.roll(2, { stages, bakeMs: BAKE_MS }));
    expect(status.abort?.cause).toBe('instancesLeft');
    expect(exitCount).toBeLessThanOrEqual(stages[0] === 1 ? 3 : 12);
  });
});

describe('what opens during a roll-out', () => {
  const strict = { validate: z.object({ max: z.int().max(1) }) };

  it.each(['an instance', 'a second object of an instance', 'a second object of a canary'])(
    'is asked: %s',
    async (what) => {
      const { fleet, instances, rollout } = await baking(2, [1]);
      const client = what === 'an instance' ? undefined : instances[what.endsWith('canary') ? 0 : 1]?.client;
      const { applied } = await fleet.add({ ...strict, ...(client && { client }) });
      expect(await fleet.ended(rollout)).toMatchObject({ abort: { cause: 'rejected' } });
      expect(applied).toEqual([1]);
    },
  );

  it.each(['is slow', 'stops', 'dies'])(
    'is waited for after the promotion, which fails only if it dies: it %s',
    async (fate) => {
      const { fleet, rollout } = await baking(1, [1]);
      const client = await fleet.finish(fleet.cluster.connect());
      coreOf(client).config.readers.holdBack('app/limits');
      await fleet.add({ client });
      const done = rollout.done({ applied: true }).then(
        ({ phase }) => phase,
        ({ problem }) => problem,
      );
      await fleet.ended(rollout);
      await fleet.pass(1_000);
      if (fate === 'stops') await fleet.finish(client.close());
      if (fate === 'dies') await fleet.cluster.expireSession(client);
      expect(await fleet.finish(done)).toBe(fate === 'dies' ? 'gone' : 'promoted');
    },
  );

  const never = new Promise<never>(() => undefined);
  const mute = { hookTimeoutMs: 3_600_000, validate: Limits.refine(({ max }) => max === 1 || never) };

  it.each([
    ['before', [1]],
    ['before', [1, '100%']],
    ['after', [1]],
    ['after', [1, '100%']],
  ] as const)('may vanish %s it has answered, with the stages %j', async (when, stages) => {
    const { fleet, rollout } = await baking(2, stages);
    const { client } = await fleet.add(when === 'before' ? mute : {});
    await fleet.pass();
    await fleet.cluster.partition(client);
    expect(await fleet.finish(rollout.done({ applied: true }))).toMatchObject({ phase: 'promoted', instanceCount: 2 });
  });

  it('aborts it by running on without an answer', async () => {
    const { fleet, rollout } = await baking(1, [1]);
    await fleet.add(mute);
    expect(await fleet.ended(rollout)).toMatchObject({ abort: { cause: 'silent' } });
  });

  it('aborts it by vanishing while it applies the candidate', async () => {
    const { fleet, rollout } = await baking(1, [1, '100%']);
    const client = await fleet.finish(fleet.cluster.connect());
    await fleet.add({ client, apply: ({ max }) => max === 2 && fleet.cluster.partition(client).then(() => never) });
    expect(await fleet.ended(rollout)).toMatchObject({ phase: 'aborted', stage: 2 });
  });

  it('replaces a canary only once it has finished starting', async () => {
    const { fleet, instances, rollout } = await baking(1, [1]);
    const client = await fleet.finish(fleet.cluster.connect());
    const { readers } = coreOf(client).config;
    readers.holdBack('app/limits');
    const { applied } = await fleet.add({ client });
    await fleet.finish(Promise.all(instances.map((each) => each.client.close())));
    await fleet.pass(BAKE_MS + 1_000);
    expect(applied).toEqual([1]);
    await fleet.finish(readers.reportAll());
    expect(await fleet.ended(rollout)).toMatchObject({ phase: 'promoted', canaryCount: 1 });
  });
});
