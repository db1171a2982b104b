import { seededRandom } from '@latchkey/raft';
import type { Latchkey, LiveConfig } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { Fleet, type Limits, sentBy } from './fleet.js';

const REFUSED = { code: 'STRICT_REFUSED', details: { canForce: true } };
const refused = (code: string): object => ({ ...REFUSED, details: { warnings: [{ code }] } });
const write = (fleet: Fleet, key: string, value: unknown) => fleet.finish(fleet.config.set(key, value));
const upTo = (max: number) => z.object({ max: z.int().min(1).max(max), checkout: z.boolean().optional() });

describe('a write that a reader rejects', () => {
  it('is refused by whichever call and node it comes', async () => {
    const fleet = await Fleet.start({ nodes: 3 });
    const { config, operator } = fleet;
    const bad = await fleet.set(0);
    await fleet.set(2);
    const { live } = await fleet.add();
    const put = { op: 'put', key: 'config/app/limits/max', value: '0' } as const;
    for (const each of [
      () => config.set('limits/max', 0),
      () => config.delete('limits/max'),
      () => config.apply([{ key: 'limits/max', value: 0 }]),
      () => config.import('limits: {max: 0}', { format: 'yaml' }),
      () => config.undo(),
      () => config.rollback('limits/max', { toRevision: bad }),
      () => config.rollbackAll({ toRevision: bad }),
      () => operator.kv.put(put.key, put.value),
    ])
      await expect(fleet.finish<unknown>(each())).rejects.toMatchObject(refused('REJECTED'));
    expect([live.value.max, await fleet.states()]).toEqual([2, ['current']]);
  });

  it.each(['apply', 'listener'])('is refused while its %s fails, and a valid one is not', async (hook) => {
    const fleet = await Fleet.start();
    const fail = ({ max }: Limits): void => {
      if (max > 1) throw new Error('ECONNREFUSED');
    };
    const { live } = await fleet.add(hook === 'apply' ? { apply: fail } : {});
    live.on('change', ({ value }) => fail(value));
    await fleet.set(2);
    expect(await fleet.states()).toEqual(['rejected']);
    await expect(write(fleet, 'limits/max', 0)).rejects.toMatchObject(refused('REJECTED'));
    await write(fleet, 'limits/max', 3);
  });

  it('needs no time to pass, so that a test with a manual clock can await a write', async () => {
    const fleet = await Fleet.start({ nodes: 3 });
    await fleet.add();
    await fleet.cluster.partition((await fleet.add()).client);
    await expect(fleet.config.set('limits/max', 0)).rejects.toMatchObject(REFUSED);
    await fleet.config.set('limits/max', 2);
  });

  it('is stored with force, which the history records and no condition yields to', async () => {
    const fleet = await Fleet.start();
    await fleet.add();
    for (const force of [true, false])
      await expect(fleet.finish(fleet.config.set('limits/max', 0, { force, ifRevision: 0 }))).rejects.toMatchObject({
        code: 'REVISION_MISMATCH',
      });
    await fleet.finish(fleet.config.set('limits/max', 0, { force: true, comment: 'drill' }));
    expect((await fleet.finish(fleet.config.history('limits/max'))).at(-1)).toMatchObject({
      comment: 'drill [forced]',
    });
  });

  it.each(['one client', 'two clients'])('is one of two that are invalid only together, from %s', async (who) => {
    const fleet = await Fleet.start({ nodes: 3 });
    await fleet.set(5);
    const range = z.object({ min: z.int().default(1), max: z.int() }).refine(({ min, max }) => min <= max);
    await fleet.add({ validate: range });
    const other = who === 'one client' ? fleet.config : (await fleet.finish(fleet.cluster.connect())).config('app');
    const outcomes = async (max: number, min: number): Promise<readonly string[]> => {
      const both = Promise.allSettled([fleet.config.set('limits/max', max), other.set('limits/min', min)]);
      return (await fleet.finish(both)).map(({ status }) => status).sort();
    };
    expect(await outcomes(6, 2)).toEqual(['fulfilled', 'fulfilled']);
    expect(await outcomes(3, 4)).toEqual(['fulfilled', 'rejected']);
    await fleet.pass();
    expect(await fleet.states()).toEqual(['current']);
  });

  it.each([0, 1, 2])('is one of two that are invalid only together, from node %i and the next', async (at) => {
    const fleet = await Fleet.start({ nodes: 3 });
    await fleet.set(5);
    const range = z.object({ min: z.int().default(1), max: z.int() }).refine(({ min, max }) => min <= max);
    await fleet.add({ validate: range });
    const endpoints = [fleet.cluster.connectOptions.endpoints ?? []].flat();
    const through = async (index: number) =>
      (await fleet.finish(fleet.cluster.connect({ endpoints: endpoints.slice(index % 3).slice(0, 1) }))).config('app');
    const [one, other] = [await through(at), await through(at + 1)];
    const outcomes = async (max: number, min: number): Promise<readonly string[]> => {
      const both = Promise.allSettled([one.set('limits/max', max), other.set('limits/min', min)]);
      return (await fleet.finish(both)).map(({ status }) => status).sort();
    };
    expect(await outcomes(6, 2)).toEqual(['fulfilled', 'fulfilled']);
    expect(await outcomes(3, 4)).toEqual(['fulfilled', 'rejected']);
    await fleet.pass();
    expect(await fleet.states()).toEqual(['current']);
  });

  it('is put to a few instances of each kind, and to the oldest and the newest', async () => {
    const fleet = await Fleet.start();
    const instances = [];
    for (let count = 0; count < 12; count += 1) instances.push(await fleet.add());
    instances.push(await fleet.add({ validate: upTo(5) }));
    const sent = instances.map(({ client }) => sentBy(client));
    await expect(write(fleet, 'limits/max', 9)).rejects.toMatchObject(REFUSED);
    expect(sent.filter((each) => each().includes('rolloutReport'))).toHaveLength(5);
  });

  it('waits for an instance that reports late after an outage, in a check', async () => {
    const fleet = await Fleet.start();
    const [early, late] = [await fleet.add(), await fleet.add({ validate: upTo(5) })];
    for (const { client } of [early, late]) await fleet.cluster.partition(client);
    await fleet.pass(60_000);
    await fleet.cluster.heal();
    await fleet.cluster.partition(late.client);
    await fleet.pass(2_000);
    const rollout = await fleet.roll(9, { stages: [] });
    await fleet.cluster.heal();
    expect((await fleet.ended(rollout)).abort).toMatchObject({ cause: 'rejected' });
  });
});

describe('a write without effect', () => {
  it.each([
    ['limits/chekout', false],
    ['limits/mxa', 3],
    ['limits/Max', 3],
    ['limts/max', 3],
    ['limits.max', 3],
    ['limits.checkout', true],
    ['/limits/max', 3],
    ['limits//max', 3],
    ['limits', { checkuot: true }],
  ])('is refused for the slip %s', async (key, value) => {
    const fleet = await Fleet.start();
    await fleet.add({ validate: upTo(5) });
    await expect(write(fleet, key, value)).rejects.toMatchObject(refused('UNUSED'));
    for (const other of ['limits/burst', 'limits/max2', 'colour']) await write(fleet, other, 1);
  });

  it.each([
    ['features/disable-refunds', 'features/disableRefunds'],
    ['features/dryRun', 'features/dry_run'],
    ['FEATURES_NEW_SEARCH', 'features/newSearch'],
  ])('is refused for %s, which spells the unstored %s in another style', async (key, meant) => {
    const fleet = await Fleet.start();
    const optional = z.boolean().optional();
    const features = z.object({ disableRefunds: optional, dry_run: optional, newSearch: z.boolean().default(true) });
    await fleet.set({}, 'features');
    using _live = await fleet.finish(fleet.config.live('', { validate: z.object({ features }) }));
    await fleet.pass();
    await expect(write(fleet, key, false)).rejects.toThrow(`did you mean ${meant}?`);
    await write(fleet, 'FEATURES_OLD_SEARCH', false);
  });

  it('is not a similar key that comes with the declared one', async () => {
    const fleet = await Fleet.start();
    await fleet.add({ validate: upTo(5) });
    await fleet.finish(fleet.config.import('limits: {checkout: true, checkouts: 2}', { format: 'yaml' }));
  });

  it('is refused if keys below or a later layer hide one of several settings', async () => {
    const fleet = await Fleet.start();
    await fleet.add({ layers: ['app', 'team'] });
    await fleet.set(7, 'limits/min', 'team');
    const apply = (key: string, value: unknown) =>
      fleet.finish(
        fleet.config.apply([
          { key: 'limits/burst', value: key },
          { key, value },
        ]),
      );
    await expect(apply('limits', { max: 4 })).rejects.toMatchObject(refused('SHADOWED'));
    await expect(apply('limits/min', 2)).rejects.toMatchObject(refused('SHADOWED'));
    await fleet.set(2, 'limits/min');
    await apply('limits/min', 2);
  });

  it.each([
    ['no validator', {}],
    ['defaults', { validate: z.object({ limits: z.object({ min: z.int().default(1) }) }) }],
  ])('is refused for other separators, if a reader with %s has the whole namespace', async (name, options) => {
    const fleet = await Fleet.start();
    using _live = await fleet.finish(fleet.config.live<object>('', options));
    await fleet.pass();
    const field = name === 'defaults' ? 'min' : 'max';
    for (const key of [`limits.${field}`, `/limits/${field}`])
      await expect(write(fleet, key, 3)).rejects.toThrow(`did you mean limits/${field}?`);
    await write(fleet, 'limits.other', 3);
  });

  it.each([
    ['limits/hosts', ['a', 'b'], 'limits/hosts/0'],
    ['limits/hosts', [{ port: 1 }], 'limits/hosts/0/port'],
    ['limits', { hosts: ['a'] }, 'limits/hosts/0'],
    ['limits/open', true, 'limits/open/enabled'],
  ])('is refused if it turns %s = %j into an object', async (key, value, below) => {
    const fleet = await Fleet.start();
    await fleet.set(value, key);
    await fleet.add();
    await expect(write(fleet, below, false)).rejects.toThrow('into an object');
    await fleet.finish(
      fleet.config.apply([
        { key, delete: true },
        { key: below, value: false },
      ]),
    );
  });

  it('may roll back a namespace to before a hidden change', async () => {
    const fleet = await Fleet.start();
    await fleet.add({ layers: ['app', 'team'] });
    const toRevision = await fleet.set(7, 'limits/max', 'team');
    await fleet.set(2);
    expect((await fleet.finish(fleet.config.rollbackAll({ toRevision }))).changes).toHaveLength(1);
  });

  it('is refused if keys below or later layers hide it from every reader', async () => {
    const fleet = await Fleet.start();
    await fleet.set({ max: 3 }, 'limits');
    await fleet.set(7, 'limits/min', 'team');
    await fleet.add({ layers: ['app', 'team'] });
    await expect(write(fleet, 'limits', { max: 4, other: 1 })).rejects.toMatchObject(refused('SHADOWED'));
    await expect(write(fleet, 'limits/min', 2)).rejects.toMatchObject(refused('SHADOWED'));
    await fleet.add();
    await write(fleet, 'limits/min', 2);
  });

  it('may undo a hidden change, but not one that was hidden since', async () => {
    const fleet = await Fleet.start();
    const undo = () => fleet.finish(fleet.config.undo());
    await fleet.add({ layers: ['app', 'team'] });
    await fleet.set(7, 'limits/max', 'team');
    await fleet.set(2);
    await undo();
    expect((await fleet.finish(fleet.config.get('limits/max')))?.value).toBe(1);
    await fleet.set(3);
    await fleet.set(8, 'limits/max', 'team');
    await expect(undo()).rejects.toMatchObject(refused('SHADOWED'));
  });
});

it.each([
  ['on: true', 'on: no', 'yaml'],
  ['on: true', '{"on": "false"}', 'json'],
  ['on: true', 'ON=flase', 'env'],
  ['on: true', 'on: false,', 'yaml'],
  ['on: true', 'on: flase', 'yaml'],
  ['on: true', 'on: disabled', 'yaml'],
  ['on: true', 'on: ture', 'yaml'],
  ['on: true', 'ON=Tru', 'env'],
  ['on: true', 'on="false"', 'properties'],
  ['on: true', 'on=false # for now', 'properties'],
  ['a: 1', 'dir=C:\\temp', 'properties'],
  ['a: 1', 'pattern=\\d+', 'properties'],
  ['a: 1', 'dir: "C:\\temp"', 'yaml'],
  ['a: 1', '{"dir": "C:\\temp"}', 'json'],
  ['a: 1', 'dir = "C:\\temp"', 'toml'],
  ['a: 1', 'DIR="C:\\new"', 'env'],
  ['v: 1.9.2', 'v: 1.10', 'yaml'],
  ['v: "1.9"', '{"v": 1.10}', 'json'],
  ['v: ["18.19"]', 'v: [18.20]', 'yaml'],
  ['v: ["18"]', 'V=[18.20]', 'env'],
  ['v: [{node: "18"}]', 'v=[{"node": 20.0}]', 'properties'],
  ['v: ["18.19"]', '{"v": ["18.19", 20.10]}', 'json'],
  ['v: [{node: "18.19"}]', 'v = [{node = 18.20}]', 'toml'],
  ['v: [{on: true}]', '{"v": [{"on": "False"}]}', 'json'],
  ['a: 1', 'commit: 1234e56', 'yaml'],
  ['a: 1', 'zip: 01234', 'yaml'],
  ['a: 1', 'PASSWORD=abc#def', 'env'],
] as const)('refuses to alter text: after %s, %s', async (before, text, format) => {
  const fleet = await Fleet.start();
  const { config } = fleet;
  await fleet.finish(config.import(`${before}\nratio: 0.50\ntimeout: 1.0\nsize: 1e6`, { format: 'yaml' }));
  await expect(fleet.finish(config.import(text, { format }))).rejects.toMatchObject(REFUSED);
  expect((await fleet.finish(config.import(text, { format, force: true }))).changes).toHaveLength(1);
});

it('does not compare a new object in a list with one of another kind', async () => {
  const fleet = await Fleet.start();
  const first = 'rules:\n- { field: beta, equals: true }';
  await fleet.finish(fleet.config.import(first, { format: 'yaml' }));
  const longer = fleet.config.import(`${first}\n- { field: country, equals: "NO" }`, { format: 'yaml' });
  expect((await fleet.finish(longer)).changes).toHaveLength(1);
});

it('refuses altered text in a field, and takes another word for a boolean', async () => {
  const fleet = await Fleet.start();
  await fleet.set({ tls: { on: true }, v: '1.9.2' }, 'db');
  for (const value of [{ tls: { on: 'False' } }, { v: 1.1 }])
    await expect(write(fleet, 'db', value)).rejects.toMatchObject(refused('FILE'));
  await write(fleet, 'db', { tls: { on: 'require' }, v: '1.10' });
});

it('refuses a parsed number in a list of versions, and a new key that differs by invisible characters', async () => {
  const fleet = await Fleet.start();
  await write(fleet, 'v', ['18.19']);
  await expect(write(fleet, 'v', [18.2])).rejects.toMatchObject(REFUSED);
  await write(fleet, 'v', [18.19]);
  await fleet.finish(fleet.config.import('V=[0.50]', { format: 'env' }));
  await write(fleet, 'limits', { max: 1 });
  for (const key of [' v', '\ufeffv', 'v\r', 'limits /max', 'limits/max\u00a0'])
    await expect(write(fleet, key, 1)).rejects.toMatchObject(refused('UNUSED'));
  for (const key of ['v 2', ' other', 'voilà']) await write(fleet, key, 1);
});

it('restores earlier text in place of a boolean', async () => {
  const fleet = await Fleet.start();
  const { config } = fleet;
  const toRevision = await fleet.set('off', 'mode');
  const calls = [
    () => config.undo(),
    () => config.rollback('mode', { toRevision }),
    () => config.rollbackAll({ toRevision }),
  ];
  for (const restore of calls) {
    await fleet.set(true, 'mode');
    await fleet.finish<unknown>(restore());
    expect((await fleet.finish(config.get('mode')))?.value).toBe('off');
  }
});

it('does not roll back a neighbour whose name starts with that of the section', async () => {
  const fleet = await Fleet.start();
  const toRevision = await fleet.set(1, 'limits2');
  const rollBack = (prefix: string) => fleet.finish(fleet.config.rollbackAll({ toRevision, prefix }));
  await fleet.set(2);
  expect((await rollBack('limits')).changes).toHaveLength(1);
  for (const key of ['limits/max', 'limits2']) await fleet.set(3, key);
  await expect(rollBack('limits')).rejects.toThrow('would also change limits2');
  expect((await rollBack('lim')).changes).toHaveLength(2);
});

it.each([1, 2, 3, 4])('keeps both laws in the generated history %i', async (seed) => {
  const random = seededRandom(seed, 'writes');
  const pick = (count: number): number => Math.floor(random() * count);
  const fleet = await Fleet.start({ nodes: 3 });
  type Member = { client: Latchkey; live: LiveConfig<Limits>; max: number; isSilent: boolean };
  const members: Member[] = [];
  let stored = 1;
  for (let step = 0; step < 30; step += 1) {
    const [action, member] = [pick(10), members[pick(members.length)]];
    if (action < 2 && members.length < 4) {
      const [max, state] = [stored + pick(4), { isSilent: false }];
      const validate = {
        '~standard': {
          validate: (input: unknown) =>
            state.isSilent ? new Promise<never>(() => undefined) : upTo(max)['~standard'].validate(input),
        },
      };
      members.push(Object.assign(state, { ...(await fleet.add({ validate })), max }));
    } else if (action === 2 && member !== undefined) {
      members.splice(members.indexOf(member), 1);
      await fleet.finish(member.client.close());
    } else if (action === 3 && member !== undefined) member.isSilent = true;
    else if (action === 4 && members.length > 0) await fleet.roll(stored).catch(() => undefined);
    else {
      const [value, force] = [1 + pick(8), pick(5) === 0];
      const objects = members.some(({ max, isSilent }) => !isSilent && stored <= max && value > max);
      const { config } = fleet;
      const writing: Promise<unknown> =
        pick(2) === 0
          ? config.set('limits/max', value, { force })
          : config.import(`limits: {max: ${value}}`, { format: 'yaml', force });
      let outcome = 'pending';
      writing.then(
        () => (outcome = 'stored'),
        (error: { code: string }) => (outcome = error.code),
      );
      await fleet.pass(2_000);
      expect([step, outcome]).toEqual([step, objects && !force ? 'STRICT_REFUSED' : 'stored']);
      if (outcome === 'stored') stored = value;
      expect((await fleet.finish(config.get('limits/max')))?.value).toBe(stored);
    }
  }
});
