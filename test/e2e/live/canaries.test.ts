import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RolloutAbortedError, type Rollout, type StartedRollout } from '@latchkey/sdk';
import { describe, expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../support/scratch.js';
import { coreOf, Fleet, gate, Limits } from './fleet.js';

const folder = scratchDirectory();
const CHECK = { stages: [] };

describe('a check', () => {
  it('stores a change that all instances accept, and none uses it before', async () => {
    const fleet = await Fleet.start();
    const slow = gate();
    const instances = [
      await fleet.add(),
      await fleet.add({ validate: Limits.refine(({ max }) => max === 1 || slow.passed.then(() => true)) }),
    ];
    const rollout = await fleet.roll(2, CHECK);
    expect(await fleet.finish(rollout.status())).toMatchObject({ phase: 'check', acceptedCount: 1, instanceCount: 2 });
    expect(instances.map(({ applied }) => applied)).toEqual([[1], [1]]);
    slow.open();
    expect(await fleet.ended(rollout)).toMatchObject({ phase: 'promoted' });
    expect(instances.map(({ changes }) => changes)).toEqual([[2], [2]]);
  });

  it('stores nothing if one reader rejects its merged view, and leaves no trace in the instances', async () => {
    const fleet = await Fleet.start();
    await fleet.set(0, 'limits/max', 'base');
    const { client } = await fleet.add({ validate: Limits.partial().transform(({ max = 1 }) => ({ max })) });
    const { live, applied, errors } = await fleet.add({ client, layers: ['base', 'app'] });
    const rollout = await fleet.finish(fleet.config.rollout([{ key: 'limits/max', delete: true }], CHECK));
    const error = await fleet.finish(rollout.done()).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(RolloutAbortedError);
    expect(String(error)).not.toContain(`pid ${process.pid}`);
    expect(error).toMatchObject({
      message: expect.stringContaining('Too small'),
      rollout: { abort: { cause: 'rejected' } },
    });
    expect([applied, errors, live.staleMs, await fleet.states()]).toEqual([[1], [], 0, ['current', 'current']]);
  });

  it('is started by an import or a rollback, and found again', async () => {
    const fleet = await Fleet.start();
    const { config } = fleet;
    await expect(fleet.roll(2, CHECK)).rejects.toMatchObject({ code: 'NO_INSTANCES' });
    expect(await fleet.finish(config.getRollout())).toBeNull();
    const { live, changes } = await fleet.add();
    const toRevision = live.revision;
    for (const start of [
      () => config.import('limits: {max: 2}', { format: 'yaml', rollout: CHECK }),
      () => config.rollback('limits/max', { toRevision, rollout: CHECK }),
      () => config.rollbackAll({ toRevision: toRevision + 1, rollout: CHECK }),
    ]) {
      const { rollout } = await fleet.finish<StartedRollout>(start());
      expect(await fleet.ended(rollout as Rollout)).toMatchObject({ phase: 'promoted' });
      expect(await fleet.finish<StartedRollout>(start())).toMatchObject({ rollout: null });
    }
    expect(changes).toEqual([2, 1, 2]);
    const lists = await fleet.finish(Promise.all([config.rollouts(), fleet.operator.rollouts()]));
    expect(lists.map((list) => list.map(({ id }) => id))).toEqual([
      [3, 2, 1],
      [3, 2, 1],
    ]);
    expect(await fleet.finish(Promise.all([config.getRollout(), config.getRollout(1)]))).toMatchObject([
      { id: 3 },
      { id: 1 },
    ]);
  });
});

describe('a canary', () => {
  it.each([[undefined], [['base', 'app']]])(
    'applies a promoted change once, through a leader change (layers: %j)',
    async (layers) => {
      const fleet = await Fleet.start({ nodes: 3 });
      const health = vi.fn<() => void>();
      const options = { health, ...(layers && { layers }) };
      const instances = [await fleet.add(options), await fleet.add(options), await fleet.add(options)];
      const rollout = await fleet.roll(2, { stages: [1, '50%'], bakeMs: 2_000 });
      const phases = new Set<string>();
      const following = (async () => {
        for await (const { phase, stage } of rollout.progress()) phases.add(`${phase} ${stage}`);
      })();
      await fleet.pass(500);
      expect(instances.map(({ live }) => [live.value.max, live.rolloutIds])).toEqual([
        [2, [rollout.id]],
        [1, []],
        [1, []],
      ]);
      expect(await fleet.states()).toEqual(['canary', 'current', 'current']);
      await fleet.cluster.killLeader();
      await fleet.finish(following);
      expect([...phases].filter((phase) => !phase.startsWith('stage'))).toEqual(['bake 1', 'bake 2', 'promoted 2']);
      health.mockClear();
      await fleet.pass(3_000);
      for (const { live, applied, changes } of instances)
        expect([applied, changes, live.rolloutIds]).toEqual([[1, 2], [2], []]);
      expect(await fleet.states()).toEqual(['current', 'current', 'current']);
      expect(health).not.toHaveBeenCalled();
    },
  );

  it('bakes for as long as the status says, also after a leader change', async () => {
    const fleet = await Fleet.start({ nodes: 3 });
    await fleet.add();
    const rollout = await fleet.roll(2, { bakeMs: 8_000 });
    await fleet.pass(5_000);
    await fleet.cluster.killLeader();
    await fleet.pass(1_000);
    const { phaseSinceMs, bakeMs } = await fleet.finish(rollout.status());
    const ended = await fleet.ended(rollout);
    expect(ended).toMatchObject({ phase: 'promoted', endedBy: null });
    // The last health report follows within about a second.
    expect(ended.phaseSinceMs - phaseSinceMs).toSatisfy((ms: number) => ms >= bakeMs && ms < bakeMs + 2_000);
  });

  it('does not return to the old value when it hears of the promotion before its watch has the write', async () => {
    const fleet = await Fleet.start();
    const { client, live, applied } = await fleet.add();
    const rollout = await fleet.roll(2);
    const { watches } = coreOf(client);
    const held = vi.spyOn(watches, 'frame').mockReturnValue();
    await fleet.finish(rollout.promote());
    await fleet.pass();
    expect([live.rolloutIds, await fleet.states()]).toEqual([[], ['current']]);
    const frames = held.mock.calls.map(([frame]) => frame);
    held.mockRestore();
    for (const frame of frames) watches.frame(frame);
    await fleet.pass();
    expect(applied).toEqual([1, 2]);
  });

  it('lets a write to its key win, even before it hears of the abort', async () => {
    const fleet = await Fleet.start();
    const { client, live } = await fleet.add();
    const rollout = await fleet.roll(2);
    vi.spyOn(coreOf(client).config.readers, 'frame').mockReturnValue();
    const seen: unknown[] = [];
    live.on('change', ({ value }) => seen.push(value));
    await fleet.finish(
      fleet.config.apply([
        { key: 'limits/max', value: 3 },
        { key: 'limits/min', value: 3 },
      ]),
    );
    expect(await fleet.ended(rollout)).toMatchObject({ abort: { cause: 'overwritten' } });
    expect(seen).toEqual([{ max: 3, min: 3 }]);
  });

  it('lays the candidate over later writes, keeps it out of its file, and returns after an abort', async () => {
    const fleet = await Fleet.start();
    const lastKnownGoodFile = join(folder, 'limits.json');
    const client = await fleet.cluster.connect();
    // File access takes real time, during which the virtual clock must stand still.
    const live = await client.config('app').live('limits', { lastKnownGoodFile });
    const rollout = await fleet.roll(777);
    const revision = await fleet.set(5, 'limits/min');
    await fleet.finish(Promise.all([fleet.config.waitForInstances(revision), live.sync(revision)]));
    expect(live.value).toEqual({ max: 777, min: 5 });
    expect(readFileSync(lastKnownGoodFile, 'utf8')).not.toContain('"value":777');
    expect((await fleet.add()).live.value).toEqual({ max: 1, min: 5 });
    await fleet.finish(rollout.abort('enough'));
    await fleet.pass();
    expect(live.value).toEqual({ max: 1, min: 5 });
    await expect.poll(() => readFileSync(lastKnownGoodFile, 'utf8')).toMatch(/"value":1,.*"value":5,/);
  });

  it('aborts when a later write is invalid together with the candidate', async () => {
    const fleet = await Fleet.start();
    const { live } = await fleet.add({ validate: Limits.refine(({ max, cap = 9 }) => max <= Number(cap)) });
    const rollout = await fleet.roll(5);
    await fleet.set(3, 'limits/cap');
    expect(await fleet.ended(rollout)).toMatchObject({ abort: { cause: 'rejected' } });
    expect([live.value, await fleet.states()]).toEqual([{ max: 1, cap: 3 }, ['current']]);
  });

  it('can repair stored settings that it rejects, and otherwise returns to the last good ones', async () => {
    const fleet = await Fleet.start();
    const { changes } = await fleet.add();
    await fleet.set(0);
    await fleet.finish((await fleet.roll(2)).abort());
    await fleet.pass();
    expect([changes, await fleet.states()]).toEqual([[2, 1], ['rejected']]);
    await fleet.ended(await fleet.roll(3, { bakeMs: 0 }));
    expect([changes, await fleet.states()]).toEqual([[2, 1, 3], ['current']]);
  });

  it('gets a secret of the candidate revealed', async () => {
    const fleet = await Fleet.start();
    const [revealing, masked] = [await fleet.add({ reveal: true }), await fleet.add()];
    const writes = [{ key: 'limits/password', value: 'new', secret: true }];
    const rollout = await fleet.finish(fleet.config.rollout(writes, { stages: ['100%'] }));
    await fleet.pass();
    expect(revealing.live.value['password']).toBe('new');
    expect(() => masked.live.value['password']).toThrow('is a secret');
    await fleet.finish(rollout.promote());
    await fleet.pass();
    expect([revealing.applied, masked.applied]).toEqual([
      [1, 1],
      [1, 1],
    ]);
  });

  it('is not an instance whose later layer overrides the change, while there is another', async () => {
    const fleet = await Fleet.start();
    await fleet.set(9, 'limits/max', 'local');
    const instances = [await fleet.add({ layers: ['app', 'local'] }), await fleet.add()];
    await fleet.roll(5);
    expect(instances.map(({ applied }) => applied)).toEqual([[9], [1, 5]]);
  });

  it('takes part in roll-outs of two layers, which end separately', async () => {
    const fleet = await Fleet.start();
    const { live, client } = await fleet.add({
      layers: ['base', 'app'],
      validate: Limits.refine(({ max, cap = 9 }) => max <= Number(cap)),
    });
    const seen: unknown[] = [];
    live.on('change', ({ value }) => seen.push(value));
    const rollCap = (value: number): Promise<Rollout> =>
      fleet.finish(fleet.operator.config('base').rollout([{ key: 'limits/cap', value }], { stages: [1] }));
    const first = await fleet.roll(5);
    expect(await fleet.ended(await rollCap(3))).toMatchObject({ stage: 0, abort: { cause: 'rejected' } });
    const second = await rollCap(7);
    await fleet.pass();
    expect(live.rolloutIds).toEqual([first.id, second.id]);
    await fleet.finish(first.abort());
    await fleet.pass();
    await fleet.finish(second.promote());
    await fleet.pass();
    expect(seen).toEqual([{ max: 5 }, { max: 5, cap: 7 }, { max: 1, cap: 7 }]);
    expect([live.rolloutIds, coreOf(client).sleeps.count]).toEqual([[], 0]);
  });
});

describe('a canary in trouble', () => {
  const never = new Promise<never>(() => undefined);

  it.each([
    [
      'applyFailed',
      'apply failed: full',
      { apply: ({ max }: Limits) => max === 2 && Promise.reject(new Error('full')) },
    ],
    ['applyFailed', 'apply did not finish', { hookTimeoutMs: 500, apply: ({ max }: Limits) => max === 2 && never }],
    ['unhealthy', 'health returned false', { health: () => false }],
    ['unhealthy', 'health failed: slow', { health: () => Promise.reject(new Error('slow')) }],
    ['silent', 'report its health', { hookTimeoutMs: 60_000, health: () => never }],
  ])('aborts with the cause %s (%s), and the others never get the value', async (cause, message, options) => {
    const fleet = await Fleet.start();
    const [canary, other] = [await fleet.add(options), await fleet.add()];
    const { abort } = await fleet.ended(await fleet.roll(2, { stages: [1, '100%'], bakeMs: 0, timeoutMs: 2_000 }));
    expect(abort).toMatchObject({ cause, message: expect.stringContaining(message) });
    expect([canary.applied, canary.live.value.max, canary.live.staleMs, other.applied]).toEqual([[1, 2, 1], 1, 0, [1]]);
    expect(await fleet.states()).toEqual(['current', 'current']);
  });

  it('leaves the candidate although its validator hangs on a later write', async () => {
    const fleet = await Fleet.start();
    const { changes } = await fleet.add({
      hookTimeoutMs: 500,
      validate: Limits.refine(({ max }) => max !== 3 || never),
    });
    await fleet.roll(2);
    await fleet.set(3);
    await fleet.pass(500);
    expect([changes, await fleet.states()]).toEqual([[2, 1], ['rejected']]);
  });

  it('takes the candidate back from its other readers', async () => {
    const fleet = await Fleet.start();
    const { client, applied } = await fleet.add();
    await fleet.add({ client, health: () => false });
    await fleet.ended(await fleet.roll(2));
    expect(applied).toEqual([1, 2, 1]);
  });

  it.each([
    ['abort', [1, 2, 1], []],
    ['promote', [1, 2], [2]],
  ] as const)('finishes a slow apply before it follows an %s', async (action, applied, changes) => {
    const fleet = await Fleet.start();
    const slow = gate();
    const instance = await fleet.add({ apply: ({ max }) => max === 2 && slow.passed });
    await fleet.finish((await fleet.roll(2))[action]());
    await fleet.pass();
    slow.open();
    await fleet.pass();
    expect(instance).toMatchObject({ applied, changes });
  });

  it('leaves the candidate even if the stored settings cannot be applied again, and says so', async () => {
    const fleet = await Fleet.start();
    const apply = vi.fn<() => unknown>();
    const { live } = await fleet.add({ apply });
    const rollout = await fleet.roll(2);
    apply.mockRejectedValue(new Error('stuck'));
    await fleet.finish(rollout.abort());
    await fleet.pass();
    expect([live.value.max, await fleet.states()]).toEqual([1, ['rejected']]);
    apply.mockReset();
    await fleet.pass(1_000);
    expect([live.staleMs, await fleet.states()]).toEqual([0, ['current']]);
  });

  it('returns by itself when it is cut off, and takes part again under its next session', async () => {
    const fleet = await Fleet.start();
    const { client, changes } = await fleet.add();
    const rollout = await fleet.roll(2, { timeoutMs: 60_000 });
    await fleet.cluster.partition(client);
    expect(await fleet.ended(rollout)).toMatchObject({ abort: { cause: 'sessionExpired' } });
    expect(changes).toEqual([2, 1]);
    await fleet.cluster.heal();
    await fleet.pass(3_000);
    await fleet.roll(3);
    expect(changes).toEqual([2, 1, 3]);
  });

  it('learns of an abort that it missed while it was disconnected', async () => {
    const fleet = await Fleet.start();
    const { client, changes } = await fleet.add();
    const rollout = await fleet.roll(2);
    await fleet.cluster.partition(client);
    await fleet.finish(rollout.abort());
    await fleet.cluster.heal();
    await fleet.pass(2_000);
    expect(changes).toEqual([2, 1]);
  });

  it.each(['live', 'client'] as const)('is replaced when its %s is closed, and calls no more hooks', async (part) => {
    const fleet = await Fleet.start();
    const health = vi.fn<() => void>();
    const [canary, other] = [await fleet.add({ health }), await fleet.add()];
    const rollout = await fleet.roll(2, { bakeMs: 2_000 });
    health.mockClear();
    await fleet.finish(Promise.resolve(canary[part].close()));
    expect(await fleet.ended(rollout)).toMatchObject({ phase: 'promoted' });
    expect([canary.live.value.max, canary.applied, other.changes]).toEqual([1, [1, 2], [2]]);
    expect([health.mock.calls, coreOf(canary.client).sleeps.count]).toEqual([[], 0]);
  });
});
