import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { Fleet, Limits } from './fleet.js';

const LAYERS = ['app', 'local'];

describe('a key that a later layer overrides', () => {
  it('is shadowed if its only other reader has lost its grant', async () => {
    const fleet = await Fleet.start({ nodes: 1, auth: true });
    const { cluster } = fleet;
    await fleet.set(5, 'limits/max', 'local');
    await fleet.add({ layers: LAYERS });
    const token = await cluster.createToken({ grants: [{ permission: 'read', resource: 'config', name: 'app' }] });
    await fleet.add({ client: await cluster.connect({ token }) });
    expect((await fleet.finish(fleet.config.set('limits/max', 2))).warnings ?? []).toEqual([]);
    await cluster.createToken({ grants: [] });
    expect((await fleet.finish(fleet.config.set('limits/max', 3, { force: true }))).warnings).toMatchObject([
      { code: 'SHADOWED' },
    ]);
  });

  it('is no news in a rollback to the value that it has', async () => {
    const fleet = await Fleet.start();
    const toRevision = await fleet.set(5, 'limits/max', 'local');
    await fleet.add({ layers: LAYERS });
    expect(
      (await fleet.finish(fleet.config.rollback('limits/max', { toRevision, force: true }))).warnings ?? [],
    ).toEqual([]);
  });

  it('is unused if its only other reader does not declare it', async () => {
    const fleet = await Fleet.start();
    await fleet.set(5, 'limits/burst', 'local');
    await fleet.add({ layers: LAYERS });
    await fleet.add({ validate: z.object(Limits.shape) });
    const plan = await fleet.finish(
      fleet.config.plan([
        { key: 'limits/max', value: 2 },
        { key: 'limits/burst', value: 2 },
      ]),
    );
    expect(plan.warnings).toMatchObject([{ code: 'UNUSED', keys: ['limits/burst'] }]);
  });

  const Route = z.object({ path: z.string(), weight: z.int().optional() });
  const Routed = z.object({ ...Limits.shape, routes: z.array(Route).optional(), main: Route.nullish() });
  const [plain, weighted] = [{ path: '/' }, { path: '/a', weight: 2 }];

  it.for([
    ["a list's item", 'routes', [plain], 'routes', [weighted]],
    ['an object', 'main', plain, 'main', weighted],
    ['a split map', 'main', plain, 'main/weight', 2],
  ] as const)(
    'is shadowed and not unused if it is an optional field of %s',
    async ([, later, replacement, key, value]) => {
      const fleet = await Fleet.start();
      await fleet.set(replacement, `limits/${later}`, 'local');
      await fleet.add({ layers: LAYERS, validate: Routed });
      const { warnings, instances } = await fleet.finish(fleet.config.plan([{ key: `limits/${key}`, value }]));
      expect(warnings.map(({ code }) => code).filter((code) => code !== 'NO_EFFECT')).toEqual(['SHADOWED']);
      expect(instances).toMatchObject([{ unused: [] }]);
    },
  );

  it('is unused if it is a misspelt field of a list that another reader gets', async () => {
    const fleet = await Fleet.start();
    await fleet.set([plain], 'limits/routes', 'local');
    for (const layers of [LAYERS, ['app']]) await fleet.add({ layers, validate: Routed });
    const plan = await fleet.finish(fleet.config.plan([{ key: 'limits/routes', value: [{ ...weighted, wieght: 3 }] }]));
    expect(plan.warnings).toMatchObject([{ code: 'UNUSED', keys: ['limits/routes/0/wieght'] }]);
  });
});

describe('a new order of fields', () => {
  it.for([
    ['keeps', z.record(z.string(), z.int()), 'accepted'],
    ['sets', z.object({ a: z.int(), b: z.int() }), 'unaffected'],
  ] as const)('is judged by the result of a validator that %s the order', async ([, rules, verdict]) => {
    const fleet = await Fleet.start();
    await fleet.set({ a: 1, b: 2 }, 'limits/rules');
    await fleet.add({ validate: Limits.extend({ rules }) });
    const plan = await fleet.finish(fleet.config.plan([{ key: 'limits/rules', value: { b: 2, a: 1 } }]));
    expect(plan.instances).toMatchObject([{ verdict }]);
  });
});

describe('a roll-out', () => {
  it.for([
    ['that its file names', '{"limits": {"max": 3}, "limits/max": 1}', false],
    ['that is written meanwhile', '{"limits": {"max": 1, "min": 3}}', true],
  ] as const)('is promoted over a key below %s', async ([, file, isHidden]) => {
    const fleet = await Fleet.start();
    await fleet.set({ max: 2 }, 'limits');
    await fleet.add();
    const { rollout } = await fleet.finish(
      fleet.config.import(file, { format: 'json', force: true, rollout: { stages: [1], bakeMs: 1_000 } }),
    );
    if (isHidden) await fleet.set(4, 'limits/min');
    const { warnings = [] } = await fleet.finish(rollout?.done() ?? Promise.reject(new Error('no roll-out')));
    expect(warnings.some(({ code }) => code === 'SHADOWED')).toBe(isHidden);
  });

  it('is known by a plan to be aborted by a key below its own, if it is strict', async () => {
    const fleet = await Fleet.start();
    await fleet.add();
    const options = { stages: [1], bakeMs: 3_600_000, strict: true };
    const rollout = await fleet.finish(fleet.config.rollout([{ key: 'limits/burst', value: { size: 1 } }], options));
    const writes = [{ key: 'limits/burst/size', value: 2 }];
    expect((await fleet.finish(fleet.config.plan(writes))).warnings[0]?.message).toContain('would abort it');
    await fleet.finish(fleet.config.apply(writes));
    expect(await fleet.ended(rollout)).toMatchObject({ abort: { cause: 'overwritten' } });
  });

  it.for([
    ['the same service', 'orders', 'promoted'],
    ['another service', 'billing', 'aborted'],
  ] as const)('whose canary is followed by %s that ignores the key', async ([, clientName, phase]) => {
    const fleet = await Fleet.start();
    const old = await fleet.add({ client: await fleet.cluster.connect({ clientName: 'orders' }) });
    const rollout = await fleet.roll(2, { bakeMs: 1_000 });
    await fleet.finish(old.client.close());
    const validate = z.object({}).transform(() => ({ max: 7 }));
    await fleet.add({ client: await fleet.cluster.connect({ clientName }), validate });
    expect(await fleet.ended(rollout)).toMatchObject({ phase });
  });
});
