// A client's unawaited writes of settings are checked as if it had awaited each.
import { nodeId } from '@latchkey/raft';
import type { ConfigClient, Latchkey } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { seededRandom } from '../../../libs/raft/src/random-source.js';
import { Fleet, gate, Limits } from './fleet.js';
import { slowLinks } from './slow-links.js';

type Write = (base: ConfigClient, prod: ConfigClient, client: Latchkey) => Promise<unknown>;

const FORCE = { force: true };
const Range = z
  .looseObject({ min: z.int().default(0), max: z.int(), bad: z.never().optional() })
  .refine(({ min, max }) => min <= max);
const set =
  (key: string, value: unknown, options = {}): Write =>
  (base) =>
    base.set(key, value, options);
const others = (count: number) => Array.from({ length: count }, (_, at) => set(`limits/other-${at}`, at));

/** Starts from min 1 and max 10, in the first of two layers. */
async function outcomeOf(fleet: Fleet, name: string, writes: readonly Write[], isAwaited: boolean) {
  const layers = [`${name}-base`, `${name}-prod`] as const;
  const [base, prod] = [fleet.operator.config(layers[0]), fleet.operator.config(layers[1])];
  await fleet.set(1, 'limits/min', layers[0]);
  await fleet.set(10, 'limits/max', layers[0]);
  const { client } = await fleet.add({ layers, validate: Range });
  const results = [];
  for (const write of writes) {
    const result = write(base, prod, fleet.operator).then(
      () => 'ok',
      ({ code }) => code,
    );
    results.push(result);
    if (isAwaited) await fleet.finish(result);
  }
  const codes = await fleet.finish(Promise.all(results));
  const stored = await fleet.finish(Promise.all([base.getAll(), prod.getAll()]));
  await fleet.finish(client.close());
  return { codes, stored: stored.map((entries) => entries.map(({ key, value }) => [key, value])) };
}

it.each<[string, Write[], string[]]>([
  ['a forced write', [set('limits/max', 5, FORCE), set('limits/min', 8)], ['ok', 'STRICT_REFUSED']],
  ['a forced write that makes room', [set('limits/max', 100, FORCE), set('limits/min', 50)], ['ok', 'ok']],
  ['a deletion below', [(base) => base.delete('limits/min'), set('limits', { min: 6 })], ['ok', 'ok']],
  ['a key below', [set('limits/x', 1), set('limits', { x: 2 })], ['ok', 'STRICT_REFUSED']],
  ['a later layer', [(_, prod) => prod.set('limits/max', 20), set('limits/max', 30)], ['ok', 'STRICT_REFUSED']],
  ['a later write that makes room', [set('limits/min', 50), set('limits/max', 100)], ['STRICT_REFUSED', 'ok']],
  [
    'a deletion that fulfils its condition',
    [(base) => base.delete('limits/min'), set('limits/min', 50, { ifRevision: 0 })],
    ['ok', 'STRICT_REFUSED'],
  ],
])('checks a write in view of %s', async (_name, writes, codes) => {
  const fleet = await Fleet.start();
  const outcome = await outcomeOf(fleet, 'unawaited', writes, false);
  expect(outcome.codes).toEqual(codes);
  expect(outcome).toEqual(await outcomeOf(fleet, 'awaited', writes, true));
});

it.each<[string, Write[]]>([
  [
    'is refused, and one of its keys is written again',
    [set('limits/max', 100), set('limits/min', 50), ...others(20), set('limits/bad', 1), set('limits/max', 20)],
  ],
  [
    'is valid only with a write that no reader would see',
    [(_, prod) => prod.set('limits', { max: 100 }), set('limits/min', 50), ...others(20)],
  ],
])('stores valid settings if a large burst %s', async (name, writes) => {
  const fleet = await Fleet.start();

  if (name.includes('no reader'))
    for (const prefix of ['unawaited', 'awaited']) await fleet.set(10, 'limits/max', `${prefix}-prod`);
  expect(await outcomeOf(fleet, 'unawaited', writes, false)).toEqual(await outcomeOf(fleet, 'awaited', writes, true));
  const { live } = await fleet.add({ layers: ['unawaited-base', 'unawaited-prod'], validate: Range });
  expect(Range.safeParse(live.value).success).toBe(true);
});

it('checks a write after a large group that an earlier batch of its frame holds', async () => {
  const large = Array.from({ length: 20 }, (_, at) => set(`limits/text-${at}`, 'x'.repeat(55_000)));
  const writes = [set('limits/max', 100), ...large, set('limits/min', 50)];
  const { codes } = await outcomeOf(await Fleet.start(), 'large', writes, false);
  expect(codes).toEqual(writes.map(() => 'ok'));
});

it.each([
  ['deletion', 'app', null, 'limits', { max: 6 }, 'fulfilled'],
  ['write to a later layer', 'prod', 7, 'limits/max', 6, 'rejected'],
])(
  'checks a write after a %s on a node that has not heard of the reader',
  async (_name, first, max, key, value, status) => {
    const links = slowLinks();
    const fleet = await Fleet.start({ nodes: 3 });
    const { leaderId } = fleet.cluster;
    const follower = fleet.cluster.nodeIds.find((id) => id !== leaderId) ?? expect.fail();
    const [writer, client] = [await fleet.connectTo(follower), await fleet.connectTo(`${leaderId}`)];
    await fleet.finish(writer.kv.put('starts-the-session', ''));
    links.hold((to) => to === follower);
    await fleet.add({ client, layers: ['app', 'prod'], validate: z.looseObject({ max: z.int().default(1) }) });
    const writes = Promise.allSettled([
      writer
        .config(first)
        .apply([max === null ? { key: 'limits/max', delete: true } : { key: 'limits/max', value: max }]),
      writer.config('app').set(key, value),
    ]);
    await fleet.pass();
    links.release();
    expect(await fleet.finish(writes)).toMatchObject([{ status: 'fulfilled' }, { status }]);
  },
);

describe.each(['app', 'prod'])('while a reader is silent, a write to app and one to %s', (second) => {
  async function start() {
    const fleet = await Fleet.start();
    const never = gate();
    const validate = Limits.refine(async (value) => !('x' in value || 'y' in value) || never.passed.then(() => true));
    await fleet.add({ layers: ['app', 'prod'], validate });
    const client = await fleet.finish(fleet.cluster.connect());
    const held = await fleet.finish(client.lock('writer').acquire());
    const options = { ifLockHeld: held };
    const writes = Promise.allSettled([
      client.config('app').set('limits/x', 1, options),
      client.config(second).set('limits/y', 1, options),
    ]);
    await fleet.pass();
    const stored = async () => {
      await fleet.finish(writes);
      await fleet.pass(5_000);
      const reads = [fleet.config.get('limits/x'), fleet.operator.config(second).get('limits/y')];
      return (await fleet.finish(Promise.all(reads))).map((entry) => entry?.value);
    };
    return { fleet, client, held, stored };
  }

  it('are stored before the release of their lock', async () => {
    const { fleet, held, stored } = await start();
    await fleet.finish(held.release());
    expect(await stored()).toEqual([1, 1]);
  });

  it('are stored before the end of their session', async () => {
    const { fleet, client, stored } = await start();
    await fleet.finish(client.close());
    expect(await stored()).toEqual([1, 1]);
  });
});

describe('writes that take turns while a reader is silent', () => {
  async function start() {
    const fleet = await Fleet.start();
    await fleet.add({ validate: Limits.refine(async (value) => !('x' in value) || gate().passed) });
    const client = await fleet.finish(fleet.cluster.connect({ sessionTtlMs: 5_000 }));
    const writes = Array.from({ length: 8 }, (_, at) => client.config('app').set('limits/x', at, { replace: true }));
    const codes = Promise.all(writes.map((write) => write.then(() => 'ok').catch(({ code }) => code)));
    return { fleet, client, codes };
  }

  it.each(['close', 'shutdown'] as const)('are all stored before %s() ends', async (method) => {
    const { fleet, client, codes } = await start();
    await fleet.finish<unknown>(client[method]());
    expect(new Set(await codes)).toEqual(new Set(['ok']));
    expect(await fleet.finish(fleet.config.get('limits/x'))).toMatchObject({ value: 7 });
  });

  it('do not hold up a second call with a shorter timeout', async () => {
    const { fleet, client, codes } = await start();
    void client.close();
    await fleet.pass();
    await fleet.finish(client.shutdown({ timeoutMs: 0 }));
    expect(await codes).toMatchObject({ 0: 'ok', 3: 'CLIENT_CLOSED' });
  });

  it('do not hold up a shutdown for long after its timeout', async () => {
    const { fleet, client, codes } = await start();
    await fleet.finish(client.shutdown({ timeoutMs: 4_000 }));
    expect(await codes).toMatchObject({ 1: 'ok', 5: 'CLIENT_CLOSED' });
  });
});

it.each(['app', 'prod'])(
  'stores a write to app and one to %s before a release, in a change of leader',
  async (second) => {
    const links = slowLinks();
    const fleet = await Fleet.start({ nodes: 3 });
    const [checked, { leaderId, nodeIds }] = [gate(), fleet.cluster];
    const [one = '', other = ''] = nodeIds.filter((id) => id !== leaderId);
    const validate = Limits.refine(async (value) => !('y' in value) || checked.passed.then(() => true));
    await fleet.add({ client: await fleet.connectTo(`${leaderId}`), layers: ['app', 'prod'], validate });
    const client = await fleet.connectTo(one);
    const held = await fleet.finish(client.lock('writer').acquire());
    let hasBegun = false;
    links.hold((_to, from, { type }) => from === one && (hasBegun ||= type === 'forwardProposals'));
    const first = client.config('app').set('limits/x', 1, { ifLockHeld: held });
    await fleet.pass();
    const calls = Promise.allSettled([
      first,
      client.config(second).set('limits/y', 1, { ifLockHeld: held }),
      held.release(),
    ]);
    await fleet.pass();
    const { replica } = Reflect.get(fleet.cluster, 'requireLeader').call(fleet.cluster, 'transfer');
    await fleet.finish(replica.transferLeadership(nodeId(other)));
    links.release();
    await fleet.pass();
    checked.open();
    expect(await fleet.finish(calls)).toMatchObject(Array.from({ length: 3 }, () => ({ status: 'fulfilled' })));
  },
);

it("checks a closing client's last writes with its own readers", async () => {
  const fleet = await Fleet.start();
  const { client } = await fleet.add();
  const values = [...Array.from({ length: 30 }, (_, at) => at + 2), 0];
  const writes = Promise.allSettled(
    values.map((value) => client.config('app').set('limits/max', value, { replace: true })),
  );
  await fleet.finish(client.close());
  expect((await writes).slice(-2)).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'STRICT_REFUSED' } }]);
  expect(await fleet.states()).toEqual([]);
});

it.each([1, 3])('gives generated writes the outcome of awaited ones, on %i nodes', async (nodes) => {
  const fleet = await Fleet.start({ nodes });
  for (let seed = 1; seed <= 6; seed += 1) {
    const random = seededRandom(seed * nodes, 'unawaited writes');
    const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] ?? expect.fail();
    const writes = Array.from({ length: 12 }, (): Write => {
      const [key, value, isProd] = [pick(['min', 'max']), pick([2, 5, 8, 50, 100]), pick([false, false, true])];
      const options = pick([{}, {}, {}, FORCE, { ifRevision: 0 }, { strict: true }]);
      const write = pick<(config: ConfigClient, client: Latchkey) => Promise<unknown>>([
        (config) => config.set(`limits/${key}`, value, options),
        (config) => config.set(`limits/${key}`, value, options),
        (config) => config.set('limits', { [key]: value }, options),
        (config) => config.delete(`limits/${key}`),
        (config, client) => client.kv.put(`config/${config.namespace}/limits/${key}`, `${value}`),
        (config, client) => client.kv.delete({ prefix: `config/${config.namespace}/limits/mi` }),
      ]);
      return (base, prod, client) => write(isProd ? prod : base, client);
    });
    const awaited = await outcomeOf(fleet, `awaited-${seed}`, writes, true);
    expect(await outcomeOf(fleet, `unawaited-${seed}`, writes, false), `seed ${seed}`).toEqual(awaited);
  }
});
