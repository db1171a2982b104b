import { expect, expectTypeOf, it, vi } from 'vitest';
import { whenAborted } from '../waiting/races.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

async function start() {
  const cluster = await startVirtualCluster();
  return { cluster, a: await cluster.connect(), b: await cluster.connect() };
}

it('gives waiting and later callers the result of one long run', async () => {
  const { cluster, a, b } = await start();
  const warn = vi.spyOn(process, 'emitWarning');
  const migrate = vi.fn<() => Promise<object>>(() => cluster.advanceTime(38_000).then(() => ({ at: new Date(0) })));
  const onSkip = vi.fn<() => void>();
  const results = await Promise.all([a, b, b].map((client) => client.runOnce('m', migrate)));
  results.push(await b.runOnce('m', migrate, { onSkip }));
  expect(results).toEqual(Array.from({ length: 4 }, () => ({ at: '1970-01-01T00:00:00.000Z' })));
  expect(warn).not.toHaveBeenCalled();
  expect(migrate).toHaveBeenCalledOnce();
  expect(onSkip.mock.calls).toMatchObject([[{ instance: { pid: process.pid }, expiresAt: null }]]);
  expect(onSkip.mock.calls.flat().at(0)).not.toHaveProperty('resultError');
});

it('rejects with the error of an async onSkip, which would otherwise end the process', async () => {
  const { a, b } = await start();
  await a.runOnce('m', () => 'a');
  const onSkip = (): Promise<void> => Promise.reject(new Error('no log'));
  await expect(b.runOnce('m', () => 'b', { onSkip })).rejects.toThrow('no log');
});

it('records nothing for a throw, a lost session or a lock that was taken away', async () => {
  const { cluster, a, b } = await start();
  await expect(a.runOnce('m', () => Promise.reject(new Error('no database')))).rejects.toThrow('no database');
  await expect(
    a.runOnce('m', ({ signal }) => Promise.all([cluster.expireSession(a), whenAborted(signal)])),
  ).rejects.toThrow('no success is recorded');
  await expect(a.runOnce('m', () => void a.kv.delete({ prefix: 'locks/' }))).rejects.toThrow('no success is recorded');
  expect(await b.runOnce('m', () => 'b')).toBe('b');
});

it("expires a record by the cluster's clock, and later deletes it", async () => {
  const { cluster, a, b } = await start();
  const forMs = 5_000;
  await a.runOnce('mail/kept', () => 0);
  await a.runOnce('mail/1', () => 1, { forMs });
  await cluster.advanceTime(forMs - 100);
  const impatient = [a, b, b].map((client) => client.runOnce('mail/1', () => 2, { forMs, waitMs: 0 }));
  expect(await Promise.all(impatient)).toEqual([1, 1, 1]);
  await cluster.advanceTime(200);
  expect(await b.runOnce('mail/1', () => 3, { forMs })).toBe(3);
  await cluster.advanceTime(70_000);
  await a.runOnce('mail/lasting', () => 1);
  expect(await a.kv.get('once/mail/1'), 'only a record that expires pays for a sweep').not.toBeNull();
  await a.runOnce('mail/2', () => 1, { forMs });
  expect((await a.kv.range({ prefix: 'once/' })).entries.map(({ key }) => key)).toEqual([
    'once/mail/2',
    'once/mail/kept',
    'once/mail/lasting',
  ]);
  expect(await a.runOnce('mail/kept', () => 4, { forMs })).toBe(4);
});

it.each([new Map(), 'x'.repeat(65_535)])(
  'records a success whose result cannot be stored, and gives that to its own caller (%#)',
  async (result) => {
    const { a, b } = await start();
    const onSkip = vi.fn<() => void>();
    expect(await a.runOnce('m', () => result)).toBe(result);
    const unstored = await b.runOnce('m', () => 'again', { onSkip });
    expect(() => unstored?.length).toThrow(/^once\/m has run, but its result was not stored: result is/);
    expect(onSkip.mock.calls).toMatchObject([[{ resultError: expect.stringContaining('result is') }]]);
  },
);

it('has the type of what any caller may get', async () => {
  const { a } = await start();
  const [plain, dated] = [
    await a.runOnce('a', () => ({ ids: [1] })),
    await a.runOnce('b', () => ({ at: new Date(0) })),
  ];
  expectTypeOf(plain).toEqualTypeOf<{ ids: number[] }>();
  expectTypeOf(dated.at).toEqualTypeOf<Date | string>();
  expect([plain, dated]).toEqual([{ ids: [1] }, { at: '1970-01-01T00:00:00.000Z' }]);
});

it('refuses a nested call, a key of the application, and a caller that could not record', async () => {
  const cluster = await startVirtualCluster({ nodes: 1, auth: true });
  const admin = await cluster.connect();
  const work = vi.fn<() => void>();
  await expect(admin.runOnce('m', () => admin.runOnce('m', work))).rejects.toMatchObject({ code: 'DEADLOCK' });
  await admin.kv.put('once/mine', 'text');
  await expect(admin.runOnce('mine', work)).rejects.toThrow('not written by runOnce');
  const token = await cluster.createToken({
    grants: [
      { permission: 'lock', resource: 'lock', name: 'once/m' },
      { permission: 'read', resource: 'key', name: 'once/m' },
    ],
  });
  await expect((await cluster.connect({ token })).runOnce('m', work)).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
  });
  expect(work).not.toHaveBeenCalled();
});

it('records the success of a function that released its lock', async () => {
  const { a, b } = await start();
  expect(await a.runOnce('m', ({ lock }) => lock.release().then(() => 'a'))).toBe('a');
  expect(await b.runOnce('m', () => 'b')).toBe('a');
});

it('says that the function has run if its record is refused', async () => {
  const cluster = await startVirtualCluster({ nodes: 1, auth: true });
  const grants = [
    { permission: 'lock', resource: 'lock', name: 'once/m' },
    { permission: 'read', resource: 'key', name: 'once/m' },
    { permission: 'write', resource: 'key', name: 'once/m' },
  ] as const;
  const client = await cluster.connect({ token: await cluster.createToken({ grants }) });
  await expect(client.runOnce('m', () => cluster.createToken({ grants: grants.slice(0, 2) }))).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
    message: expect.stringContaining('once/m has run'),
    details: { hasRun: true },
  });
});
