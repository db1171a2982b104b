import { HookError, LatchkeyError, NotAcceptedError } from '@latchkey/sdk';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { coreOf, Fleet, gate, Limits, sentBy } from './fleet.js';

const failAt =
  (...bad: number[]) =>
  ({ max }: Limits): void => {
    if (bad.includes(max)) throw new Error(`no room for ${max}`);
  };

describe('the report of a live object', () => {
  it('is stored when `live` resolves, follows each write, and ends with `close`', async () => {
    const fleet = await Fleet.start({ nodes: 3 });
    const client = await fleet.finish(fleet.cluster.connect());
    const opened = client.config('app').live('limits', { validate: Limits });
    const [live, status] = await fleet.finish(Promise.all([opened, opened.then(() => fleet.config.status())]));
    live.on('error', () => undefined);
    expect(status.instances).toMatchObject([{ path: 'limits', state: 'current', revision: live.revision }]);
    const accepted = await fleet.set(2);
    await fleet.set(0);
    expect((await fleet.finish(fleet.config.status())).instances).toMatchObject([
      { state: 'rejected', revision: accepted, reason: expect.stringContaining('limits/max: Too small') },
    ]);
    await fleet.set(2);
    expect(await fleet.states()).toEqual(['current']);
    live.close();
    await fleet.pass();
    expect(await fleet.states()).toEqual([]);
  });

  it.each([[undefined], [['base', 'app']]])('costs no request of its own (layers: %j)', async (layers) => {
    const fleet = await Fleet.start();
    const { client, live } = await fleet.add(layers && { layers });
    await fleet.pass();
    const sent = sentBy(client);
    const revision = await fleet.set(5, 'limits-old');
    await fleet.pass(30_000);
    // The client's probe of a quiet connection, and its renewals, which share a frame with its proofs of freshness.
    expect(sent().filter((op) => op !== 'status' && op !== 'leaseKeepAlive')).toEqual(Array(10).fill('leaseInfo'));
    await fleet.finish(live.sync(revision));
    await fleet.set(1);
    expect(sent().filter((op) => op === 'configReport')).toEqual([]);
    expect(await fleet.states()).toEqual(['current']);
    expect(coreOf(client).sleeps.count).toBe(0);
  });

  it('follows a write that a later layer overrides, a deletion, and an object above the path', async () => {
    const fleet = await Fleet.start();
    const base = fleet.operator.config('base');
    const { changes, client } = await fleet.add({ layers: ['base', 'app'] });
    const nested = await fleet.finish(client.layers(['base']).live('pool/http'));
    for (const [path, write] of [
      ['limits', () => base.set('limits/max', 9, { force: true })],
      ['limits', () => base.delete('limits/max')],
      ['pool/http', () => base.set('pool', { http: { size: 2 } })],
    ] as const) {
      const { instances } = await fleet.finish(write().then(({ revision }) => base.waitForInstances(revision)));
      expect(instances).toMatchObject([{ path, state: 'current' }]);
    }
    expect([changes, nested.value]).toEqual([[], { size: 2 }]);
  });

  it('is made again under a new session, and not at all with `report: false`', async () => {
    const fleet = await Fleet.start();
    const { client } = await fleet.add();
    await fleet.add({ client, report: false });
    await fleet.set(0);
    await fleet.finish(fleet.cluster.expireSession(client));
    await fleet.pass();
    expect((await fleet.finish(fleet.config.status())).instances).toMatchObject([
      { state: 'rejected', lease: coreOf(client).session?.id },
    ]);
  });

  it('is repeated with a warning while it is refused, and holds up no update', async () => {
    const fleet = await Fleet.start();
    using warned = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const client = await fleet.cluster.connect();
    const { requests } = coreOf(client);
    const call = requests.call.bind(requests);
    const full = vi
      .spyOn(requests, 'call')
      .mockImplementation((request, options) =>
        request.op === 'configReport'
          ? Promise.reject(new LatchkeyError('QUOTA_EXCEEDED', 'full'))
          : call(request, options),
      );
    const { changes } = await fleet.add({ client });
    await fleet.set(2);
    expect([changes, await fleet.states()]).toEqual([[2], []]);
    expect(warned.mock.calls).toMatchObject([[expect.stringMatching(/^app\/limits is not reported.*full$/), {}]]);
    full.mockRestore();
    await fleet.pass(1_000);
    expect(await fleet.states()).toEqual(['current']);
  });

  it('delays a start by two seconds at most, and follows a report whose outcome is unknown', async () => {
    const fleet = await Fleet.start();
    const client = await fleet.cluster.connect();
    const { requests } = coreOf(client);
    const [call, lost] = [requests.call.bind(requests), gate()];
    const spy = vi.spyOn(requests, 'call').mockImplementation(async (request, options) => {
      if (request.op !== 'configReport') return call(request, options);
      await Promise.all([call(request, options), lost.passed]);
      throw new LatchkeyError('OUTCOME_UNKNOWN', 'the response was lost');
    });
    const { live, changes } = await fleet.add({ client });
    await fleet.set(2);
    expect([changes, await fleet.states()]).toEqual([[2], ['behind']]);
    live.close();
    spy.mockRestore();
    lost.open();
    await fleet.pass(200);
    expect(await fleet.states()).toEqual([]);
  });
});

describe('the apply hook', () => {
  it('gets each value before it becomes `value`, one call at a time', async () => {
    const fleet = await Fleet.start();
    const slow = gate();
    const { live, applied, changes } = await fleet.add({ apply: ({ max }) => max === 2 && slow.passed });
    await fleet.set(2);
    await fleet.set(3);
    expect([live.value.max, applied, await fleet.states()]).toEqual([1, [1, 2], ['behind']]);
    slow.open();
    await fleet.pass();
    expect([applied, changes, await fleet.states()]).toEqual([[1, 2, 3], [2, 3], ['current']]);
  });

  it('rejects a value by throwing, and gets the previous one again', async () => {
    const fleet = await Fleet.start();
    const { live, applied, changes, errors } = await fleet.add({ apply: failAt(2) });
    const revision = await fleet.set(2);
    expect([live.value.max, applied, changes, errors]).toEqual([1, [1, 2, 1], [], [expect.any(HookError)]]);
    expect(live.staleMs).toBeGreaterThan(0);
    await expect(fleet.finish(fleet.config.waitForInstances(revision))).rejects.toThrow('apply failed: no room for 2');
    await expect(fleet.add({ apply: failAt(2) })).rejects.toThrow('apply failed: no room for 2');
    await fleet.set(3);
    expect([live.value.max, live.staleMs, await fleet.states()]).toEqual([3, 0, ['current']]);
  });

  it('is called again later if it fails for the previous value too', async () => {
    const fleet = await Fleet.start();
    const apply = vi.fn<() => void>();
    const { applied } = await fleet.add({ apply });
    apply.mockImplementation(() => failAt(0)({ max: 0 }));
    await fleet.set(2);
    const reason = async (): Promise<unknown> => (await fleet.finish(fleet.config.status())).instances[0]?.reason;
    expect(await reason()).toContain('the last good value could not be applied again');
    await fleet.pass(2_000);
    apply.mockReset();
    await fleet.pass(60_000);
    expect([applied, await reason()]).toEqual([[1, 2, 1, 2, 1, 2], null]);
  });

  it('fails when it hangs, and is undone when it ends after all', async () => {
    const fleet = await Fleet.start();
    const hung = gate();
    const { applied, errors } = await fleet.add({ hookTimeoutMs: 500, apply: ({ max }) => max === 2 && hung.passed });
    await fleet.set(2);
    await fleet.pass(500);
    expect(String(errors)).toContain('apply did not finish within 500 ms');
    await fleet.set(3);
    hung.open();
    await fleet.pass();
    expect([applied, await fleet.states()]).toEqual([[1, 2, 1, 3, 3], ['current']]);
  });

  it.each([
    { validate: () => true },
    { apply: 'resize' },
    { health: true },
    { hookTimeoutMs: 0 },
    { report: 0 },
    { health: () => true, report: false },
  ])('is refused with the options %j', async (options: object) => {
    const fleet = await Fleet.start();
    await expect(fleet.config.live('limits', options)).rejects.toMatchObject({ field: Object.keys(options)[0] });
  });
});

describe('a reason', () => {
  const SECRET = 'hunter2';
  const quote = (value: object): string => `bad: ${JSON.stringify(value)}`;
  const throwQuote = (value: Limits): Limits => {
    if (value.max === 2) throw new Error(quote(value));
    return value;
  };

  it.each([
    [
      'an issue of another field',
      {
        validate: Limits.superRefine(
          (value, context) =>
            void (value.max === 2 && context.addIssue({ code: 'custom', path: ['max'], message: quote(value) })),
        ),
      },
    ],
    ['a validator that throws', { validate: Limits.transform(throwQuote) }],
    ['a hook', { apply: throwQuote }],
  ])('withholds the message of %s, if the code was given a secret', async (_, options) => {
    const fleet = await Fleet.start();
    await fleet.finish(fleet.config.set('limits/password', SECRET, { secret: true }));
    await fleet.add({ ...options, reveal: true });
    const { abort } = await fleet.ended(await fleet.roll(2));
    await fleet.set(2);
    const { instances } = await fleet.finish(fleet.config.status());
    for (const reason of [abort?.message, instances[0]?.reason]) {
      expect(reason).toContain('withheld');
      expect(reason).not.toContain(SECRET);
    }
  });

  it('names the broken rule, although the client has revealed a secret', async () => {
    const fleet = await Fleet.start();
    await fleet.finish(fleet.config.set('limits/password', SECRET, { secret: true }));
    await fleet.add({ reveal: true, validate: z.object({ max: z.number().max(1_000, `not with ${SECRET}`) }) });
    const { abort } = await fleet.ended(await fleet.roll(5_000));
    expect(abort?.message).toContain('limits/max: must be at most 1000');
    expect(abort?.message).not.toContain(SECRET);
  });

  it('gives the process the message of its health hook, without the secret', async () => {
    const fleet = await Fleet.start();
    await fleet.finish(fleet.config.set('limits/password', `${SECRET} & co`, { secret: true }));
    const quoted = [encodeURIComponent(`${SECRET} & co`), btoa(`user:${SECRET} & co`).slice(8, 20)];
    const health = () =>
      Promise.reject(Object.assign(new Error(`no pool: ${quoted.join(', ')}`), { code: 'ECONNREFUSED' }));
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const { errors } = await fleet.add({ reveal: true, health });
    const { abort } = await fleet.ended(await fleet.roll(2));
    expect(warn.mock.calls.map(([text]) => text)).toContain('health failed: no pool: ********, ********');
    warn.mockRestore();
    expect(errors).toMatchObject([{ message: expect.not.stringContaining('no pool') }]);
    expect(abort?.message).toMatch(/health failed with ECONNREFUSED \(the message is withheld/);
  });

  it.each([
    [`a\n\u0000\ud800${'😀'.repeat(500)}`, `apply failed: a \ufffd${'😀'.repeat(123)}`],
    [Object.create(null), 'apply failed: an error that has no text'],
  ])('is one well-formed line within the limit, whatever is thrown (%#)', async (thrown, reason) => {
    const fleet = await Fleet.start();
    await fleet.add({ apply: ({ max }) => max === 2 && Promise.reject(thrown) });
    await fleet.set(2);
    expect((await fleet.finish(fleet.config.status())).instances).toMatchObject([{ reason }]);
  });
});

describe('waitForInstances', () => {
  it('returns the readers that the write touched, which may be none', async () => {
    const fleet = await Fleet.start();
    await fleet.add({ validate: z.looseObject({ max: z.int() }) });
    const waited = async (key: string): Promise<number> =>
      (await fleet.finish(fleet.config.waitForInstances(await fleet.set(2, key)))).instances.length;
    expect([await waited('limits/max'), await waited('other')]).toEqual([1, 0]);
  });

  it('fails for an instance that stays silent or disappears, and ends with its signal', async () => {
    const fleet = await Fleet.start();
    const { client } = await fleet.add();
    await fleet.cluster.partition(client);
    const revision = await fleet.set(2);
    const wait = (options: object): Promise<unknown> =>
      fleet.finish(fleet.config.waitForInstances(revision, options)).catch((error: unknown) => error);
    expect(await wait({ timeoutMs: 1_000 })).toMatchObject({ problem: 'silent', instances: [{ state: 'behind' }] });
    expect(await wait({ signal: AbortSignal.abort('enough') })).toBe('enough');
    expect(await wait({ timeoutMs: NaN })).toMatchObject({ field: 'timeoutMs' });
    const gone = await wait({ timeoutMs: 60_000 });
    expect(gone).toBeInstanceOf(NotAcceptedError);
    expect(String(gone)).not.toContain(`pid ${process.pid}`);
    expect(gone).toMatchObject({ code: 'NOT_ACCEPTED', problem: 'gone', revision });
  });
});
