// A value that changes its form or its source.
import { describe, expect, it, onTestFinished } from 'vitest';
import { exitsWith, useStages } from './stage.js';

const newStage = useStages();
const LAYERS = ['base', 'orders'];
const [PLATFORM, SHOP] = [{ source: 'platform' }, { source: 'shop' }];
const FLAG = '{"state": "ENABLED", "variants": {"yes": true}, "defaultVariant": "yes"}';

describe('a value that was deleted by hand', () => {
  it('does not come back as a variable', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'orders.yaml': 'K: a\ndb: {host: h}' }));
    await stage.config('orders').delete('db/host');
    for (const text of ['K=a', 'K=b']) await exitsWith(0, stage.sync({ 'orders.env': `${text}\nDB_HOST=h` }));
    expect(await stage.config('orders').getAll('')).toMatchObject([{ key: 'K' }]);
  });

  it.each([
    [{ 'orders.yaml': 'a: {b: 1, c/d: 1}' }, { 'orders.yaml': 'a: {b: 1}' }],
    [{ 'orders.yaml': 'a: x' }, { 'orders.yaml': 'a: {url: x}' }],
    [{ 'orders.flagd.json': `{"flags": {"a": ${FLAG}}}` }, { 'orders.yaml': `a: ${FLAG}` }],
    [{ 'orders.yaml': 'a: {b: 1, c/d: 1}' }, { 'base.yaml': 'a: {b: 1}', 'orders.yaml': 'z: 1' }],
  ])('does not come back when %j becomes %j', async (old, files) => {
    await using stage = newStage();
    await exitsWith(0, stage.sync(old));
    const orders = await stage.serve('orders', LAYERS);
    await stage.byHand('orders', (config) => config.delete('a'));
    expect(await exitsWith(10, stage.sync(files))).toContain('would undo the deletion of orders/a');
    expect(orders.value).toEqual({});
    await exitsWith(0, stage.sync(files, { flags: ['--overwrite'] }));
    expect(orders.value).toHaveProperty('a');
  });
});

describe('an adopted form', () => {
  it.each([
    ['DEBUG', false, 'orders.env', 'DEBUG=false', 'DEBUG='],
    ['max-size', 80, 'orders.env', 'MAX_SIZE=80', 'MAX_SIZE=auto'],
    ['ROUTES', { '/a': 1 }, 'orders.env', 'ROUTES={"/a":1}', 'ROUTES=none'],
    ['db', { host: 3 }, 'orders.yaml', 'db: {host: 3}', 'db: null'],
    ['db', { host: 3 }, 'orders.yaml', 'db: {host: 3}', 'db: {host: 3, a/b: 1}'],
  ])('of %s = %j in %s outlasts %j, %j and a revert', async (key, value, name, first, second) => {
    await using stage = newStage();
    await stage.config('orders').set(key, value);
    for (const text of [first, second]) await exitsWith(0, stage.sync({ [name]: text }));
    expect(await exitsWith(0, stage.sync({ [name]: second }))).toContain('no changes');
    await exitsWith(0, stage.sync({ [name]: first }));
    expect(await stage.config('orders').getAll('')).toMatchObject([{ key, value }]);
  });

  it('does not come from a schema: a map stays whole under a looser one, and is split without any', async () => {
    await using stage = newStage();
    const [config, files] = [stage.config('orders'), { 'orders.yaml': 'rate: {normal: 1, burst: 2}' }];
    const keysAfterSync = async (): Promise<string[]> => {
      await exitsWith(0, stage.sync(files));
      return (await config.getAll('')).map(({ key }) => key);
    };
    await config.setSchema('rate', { type: 'object', required: ['normal'] });
    expect(await keysAfterSync()).toEqual(['rate']);
    await config.setSchema('rate', { type: 'object' });
    expect(await keysAfterSync()).toEqual(['rate']);
    await config.setSchema('rate', null);
    expect(await keysAfterSync()).toEqual(['rate/burst', 'rate/normal']);
  });
});

describe('as in release 0.5.0', () => {
  const listOf = (fields: string) => ({ 'orders.yaml': `list: [{${fields}}]` });
  const DRIFT = { flags: ['--exit-code'] };

  it('a hand edit stays when the file only sorts its fields', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync(listOf('b: 1, a: 1')));
    await stage.config('orders').set('list', []);
    expect(await exitsWith(0, stage.sync(listOf('a: 1, b: 1')))).toContain('list stays');
  });

  it.each([true, false])(
    'another order by hand is neither drift nor reverted (synced before: %s)',
    async (isSynced) => {
      await using stage = newStage();
      const [config, files] = [stage.config('orders'), listOf('a: 1, b: 1')];
      if (isSynced) await exitsWith(0, stage.sync(files));
      const { revision } = await config.set('list', [{ b: 1, a: 1 }]);
      if (isSynced) await exitsWith(0, stage.plan(listOf('a: 2, b: 1')));
      for (let round = 0; round < 2; round += 1) {
        await exitsWith(0, stage.plan(files, DRIFT));
        await exitsWith(0, stage.sync(files));
      }
      expect(await config.get('list')).toMatchObject({ revision });
      await exitsWith(0, stage.sync(listOf('a: 2, b: 1')));
      expect(JSON.stringify((await config.get('list'))?.value)).toBe('[{"a":2,"b":1}]');
    },
  );

  describe('an object that was set by hand in place of its keys', () => {
    const dbOf = (host: string, size: number) => ({ host, pool: { size } });
    const baseOf = (db: object) => ({ 'base.json': JSON.stringify({ db }) });
    async function replaced(db: object) {
      const stage = newStage();
      onTestFinished(() => stage[Symbol.asyncDispose]());
      await exitsWith(0, stage.sync(baseOf(dbOf('a', 1))));
      const orders = await stage.serve('orders', LAYERS);
      await stage.byHand('base', (config) => config.set('db', db, { replace: true }));
      await exitsWith(0, stage.sync(baseOf(dbOf('b', 2))));
      return { stage, orders };
    }

    it.each([[[]], [['--rollout', '100%', '--bake', '10ms']]])(
      'follows the file that has adopted it: %j',
      async (flags) => {
        const { stage, orders } = await replaced(dbOf('b', 2));
        for (const db of [dbOf('c', 2), dbOf('c', 3), dbOf('b', 2), dbOf('d', 4)]) {
          await exitsWith(0, stage.plan(baseOf(db)));
          await exitsWith(0, stage.sync(baseOf(db), { flags }));
          expect(orders.value).toEqual({ db });
        }
      },
    );

    it('can then be overridden by a later layer', async () => {
      const { stage, orders } = await replaced(dbOf('b', 2));
      await exitsWith(0, stage.sync({ ...baseOf(dbOf('b', 2)), 'orders.yaml': 'db: {host: own}' }));
      expect(orders.value).toEqual({ db: dbOf('own', 2) });
    });

    it('stays guarded in a field that the file has not adopted', async () => {
      const { stage, orders } = await replaced({ ...dbOf('b', 2), user: 'ada' });
      await exitsWith(0, stage.sync(baseOf(dbOf('c', 2))));
      await exitsWith(10, stage.sync({ ...baseOf(dbOf('c', 2)), 'orders.yaml': 'db: {user: app}' }));
      await exitsWith(10, stage.sync(baseOf({ ...dbOf('c', 2), user: 'app' })));
      expect(orders.value).toEqual({ db: { ...dbOf('c', 2), user: 'ada' } });
    });
  });

  it('an .env file keeps the names and types of the file that it replaces', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'orders.json': '{"DEBUG": false, "db": {"port": 1}, "host": "a"}' }));
    const orders = await stage.serve('orders', LAYERS);
    const text = await exitsWith(0, stage.sync({ 'orders.env': 'DEBUG=false\nDB_PORT=1\nhost=a' }));
    expect(text).toContain('no changes');
    await exitsWith(0, stage.sync({ 'orders.env': 'DEBUG=false\nDB_PORT=2\nHOST=a' }));
    expect(orders.value).toEqual({ DEBUG: false, db: { port: 2 }, HOST: 'a' });
  });
});

describe('a shared key', () => {
  it('can be dropped beside a hand edit of its field, which stays with the other source', async () => {
    await using stage = newStage();
    for (const call of [PLATFORM, SHOP])
      await exitsWith(0, stage.sync({ 'base.yaml': 'x: 1\nf: {on: true, a/b: 1}' }, call));
    await stage.config('base').set('f/on', false);
    await exitsWith(0, stage.sync({ 'base.yaml': 'x: 1' }, SHOP));
    expect((await stage.serve('orders', LAYERS)).value).toEqual({ x: 1, f: { on: false, 'a/b': 1 } });
  });

  it('names the other source when the file changes an edit that it has adopted', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'base.yaml': 'a: 1' }, PLATFORM));
    await stage.config('base').set('a', 0);
    await exitsWith(0, stage.sync({ 'base.yaml': 'a: 0' }, SHOP));
    expect(await exitsWith(10, stage.sync({ 'base.yaml': 'a: 1' }, SHOP))).toContain('belongs to the source platform');
  });
});

describe('a plan', () => {
  it('names the item of a list in whose place another is added', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'base.yaml': 'allow: [a, b]' }, PLATFORM));
    await stage.serve('orders', LAYERS);
    const text = await exitsWith(0, stage.plan({ 'orders.yaml': 'allow: [c]' }, SHOP));
    for (const part of ['removed "a"', 'removed "b"', 'added "c"']) expect(text).toContain(part);
  });

  it('names the keys and files that --take-over leaves behind', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'orders.yaml': 'a: 1\nb: 1', 'mail.yaml': 'c: 1' }, PLATFORM));
    const flags = ['--take-over', `${stage.prefix}platform`];
    const text = await exitsWith(0, stage.plan({ 'orders.yaml': 'a: 1' }, { ...SHOP, flags }));
    for (const left of ['orders.yaml: b', 'mail.yaml'])
      expect(text).toContain(`warning: ${left}: stays with the source platform`);
  });

  it("advises --take-over for a hand edit of another source's key", async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'orders.yaml': 'a: 1' }));
    await stage.config('orders').set('a', 2);
    const text = await exitsWith(10, stage.plan({ 'orders.yaml': 'a: 1' }, SHOP));
    expect(text).toContain('sync once with --take-over');
    expect(text).not.toContain('changed by hand and in the file');
  });

  it.each([
    ['url', true],
    ['[url]', true],
    ['{a/b: 1}', false],
    ['null', false],
  ])("says whether another source's db/host overrides db: %s", async (value, isOverridden) => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'base.yaml': 'db: {host: 1}' }, PLATFORM));
    const text = await exitsWith(0, stage.plan({ 'base.yaml': `db: ${value}` }, SHOP));
    expect(text.includes('warning: base.yaml: db/host: belongs to the source platform'), text).toBe(isOverridden);
  });

  it("warns of a new key that has the variable name of another layer's", async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'base.yaml': 'db: {host: a}\nPORT: a' }));
    await stage.serve('orders', LAYERS);
    const warningsOf = async (base: string): Promise<unknown> =>
      JSON.parse(
        (await stage.plan({ 'base.yaml': base, 'orders.env': 'DB_HOST=b\nPORT=b' }, { flags: ['--json'] })).stdout,
      ).warnings;
    expect(await warningsOf('db: {host: a}\nPORT: a')).toEqual([
      expect.stringContaining('base/db/host, orders/DB_HOST'),
    ]);
    expect(await warningsOf('PORT: a')).toEqual([]);
  });
});
