import { randomUUID } from 'node:crypto';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import { InvalidArgumentError, LatchkeyError } from '../errors/latchkey-error.js';
import type { Latchkey } from '../latchkey.js';
import * as optionWarnings from '../options/option-warnings.js';
import type { RequestPort } from '../requests/request-port.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import { whenAborted } from '../waiting/races.js';
import { MAX_RESULT_BYTES, storableResult } from './once-record.js';
import type { RecordedRun } from './run-once.js';

const forMs = 5_000;

async function start() {
  const cluster = await startVirtualCluster();
  const [a, b] = [await cluster.connect(), await cluster.connect()];
  /** Lets time pass for the pauses between tries. */
  const outcomeOf = async (call: Promise<unknown>): Promise<unknown> =>
    (await Promise.all([call.catch((error: unknown) => error), cluster.advanceTime(1_000)]))[0];
  return { cluster, a, b, outcomeOf, work: vi.fn<() => string>(() => 'a') };
}

/** Runs `meanwhile` once, between the response to a read and its use. */
function afterRead({ kv }: Latchkey, prefix: string, meanwhile: () => Promise<unknown>): void {
  const get = kv.get.bind(kv);
  const spy = vi.spyOn(kv, 'get').mockImplementation(async (key, ...options) => {
    const entry = await get(key, ...options);
    if (!key.startsWith(prefix)) return entry;
    spy.mockRestore();
    await meanwhile();
    return entry;
  });
}

/** Fails the client's next transactions. A function runs before the next failure or try. */
function failNext(client: Latchkey, ...script: (LatchkeyError['code'] | Error | (() => Promise<unknown>))[]): void {
  const requests = CORES.get(client)?.requests as RequestPort;
  const call = requests.call.bind(requests);
  vi.spyOn(requests, 'call').mockImplementation(async (request, options) => {
    let step = request.op === 'txn' ? script.shift() : undefined;
    if (typeof step === 'function') step = await step().then(() => script.shift());
    if (step === undefined) return call(request, options);
    throw typeof step === 'string' ? new LatchkeyError(step, step, { details: { cause: step } }) : step;
  });
}

describe('before the function', () => {
  it("takes the result of a rival's run since its first read, even one that has expired by now", async () => {
    const { cluster, a, b, work } = await start();
    afterRead(a, 'once/', () => b.runOnce('m', () => 'b', { forMs: 1 }).then(() => cluster.advanceTime(10)));
    expect(await a.runOnce('m', work, { forMs })).toBe('b');
  });

  it('runs if the record was deleted since its first read', async () => {
    const { a, b, work } = await start();
    await b.runOnce('m', () => 'b', { forMs });
    afterRead(a, 'once/', () => b.kv.delete('once/m'));
    expect(await a.runOnce('m', work, { forMs })).toBe('a');
  });

  it('does not run after its session has ended during the read under the lock', async () => {
    const { cluster, a, b, work } = await start();
    afterRead(a, 'locks/', () => cluster.expireSession(a).then(() => b.runOnce('m', () => 'b')));
    expect([await a.runOnce('m', work), work.mock.calls]).toEqual(['b', []]);
  });

  it('asks for the lock again if its entry is gone, although it has not been told', async () => {
    const { a, work } = await start();
    const get = a.kv.get.bind(a.kv);
    vi.spyOn(a.kv, 'get').mockImplementationOnce(get).mockImplementationOnce(get).mockResolvedValueOnce(null);
    expect([await a.runOnce('m', work), work.mock.calls.length]).toEqual(['a', 1]);
  });

  it('counts a record until exactly the shorter of the two periods', async () => {
    const { cluster, a, b, work } = await start();
    await b.runOnce('m', () => 'b', { forMs: 2 * forMs });
    await cluster.advanceTime(forMs - 1);
    const onSkip = vi.fn<(run: RecordedRun) => void>();
    expect(await a.runOnce('m', work, { forMs, onSkip })).toBe('b');
    expect(onSkip.mock.calls.map(([run]) => Number(run.expiresAt) - Number(run.succeededAt))).toEqual([forMs]);
    await cluster.advanceTime(1);
    expect(await a.runOnce('m', work, { forMs })).toBe('a');
  });

  it('needs no lock for a record that lasts for ever, and runs inside the call of another name', async () => {
    const { a, b, work } = await start();
    await b.runOnce('outer', () => b.runOnce('m', () => 'b'));
    const acquired = (await b.lock('once/m').history()).length;
    expect([await a.runOnce('m', work), (await b.lock('once/m').history()).length]).toEqual(['b', acquired]);
  });

  it('ends its wait by its signal', async () => {
    const { cluster, a, b, work } = await start();
    await b.runOnce('done', () => 'b');
    await b.runOnce('m', () => 'b', { forMs });
    await b.lock('once/m').acquire();
    await expect(a.runOnce('done', work, { signal: AbortSignal.abort('early') })).rejects.toBe('early');
    const cancel = new AbortController();
    const waiting = a.runOnce('m', work, { signal: cancel.signal }).catch((error: unknown) => error);
    await cluster.advanceTime(10);
    cancel.abort('late');
    expect(await waiting).toBe('late');
  });

  it.each([
    ['no record', null, { code: 'LOCK_HELD' }],
    ['a record that still counted for the holder', forMs - 1, 'b'],
    ['a record that had expired for the holder', forMs, { code: 'LOCK_HELD' }],
  ])('gives up on a busy lock with %s', async (_name, ageMs, expected) => {
    const { cluster, a, b, work, outcomeOf } = await start();
    if (ageMs !== null) await b.runOnce('m', () => 'b', { forMs }).then(() => cluster.advanceTime(ageMs));
    await b.lock('once/m').acquire();
    expect([await outcomeOf(a.runOnce('m', work, { waitMs: 0 }))]).toMatchObject([expected]);
  });

  it('gives up on a busy lock whose history shows no holder', async () => {
    const { a, b, work } = await start();
    await b.runOnce('m', () => 'b', { forMs });
    await b.lock('once/m').acquire();
    const requests = CORES.get(a)?.requests as RequestPort;
    const call = requests.call.bind(requests);
    vi.spyOn(requests, 'call').mockImplementation(async (request, options) =>
      request.op === 'lockHistory' ? { revision: 1, holds: [] } : call(request, options),
    );
    await expect(a.runOnce('m', work, { waitMs: 0 })).rejects.toMatchObject({ code: 'LOCK_HELD' });
  });

  it("does not mistake a busy lock of the function's own for that of its name", async () => {
    const { a, b } = await start();
    await b.runOnce('m', () => 'b', { forMs });
    await b.lock('other').acquire();
    afterRead(a, 'once/', () => b.kv.delete('once/m'));
    await expect(a.runOnce('m', () => a.lock('other').acquire({ waitMs: 0 }))).rejects.toMatchObject({
      code: 'LOCK_HELD',
    });
  });

  it.each<readonly [string, unknown, { forMs?: number }]>([
    ['name', '', {}],
    ['name', 7, {}],
    ['work', 'm', {}],
    ...[0, 1.5, 315_360_000_001].map((each) => ['forMs', 'm', { forMs: each }] as const),
  ])('refuses a bad %s: %j %j', async (field, name, options) => {
    const { a, work } = await start();
    const call = a.runOnce(name as string, field === 'work' ? (null as never) : work, options);
    await expect(call).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', details: { field } });
    expect(await a.runOnce('m', work, { forMs: 315_360_000_000 })).toBe('a');
  });
});

it('refuses a foreign key, and does not warn of a result that it has stored', async () => {
  const { a, work } = await start();
  const warn = vi
    .spyOn(process, 'emitWarning')
    .mockImplementation(() => undefined)
    .mockClear();
  await a.kv.put('once/mine', '{}');
  await expect(a.runOnce('mine', work)).rejects.toMatchObject({ details: { field: 'name' } });
  expect([await a.runOnce(randomUUID(), work, { waitMs: 9_000 }), warn.mock.calls]).toEqual(['a', []]);
});

describe('after the function', () => {
  it.each(['UNAVAILABLE', 'OUTCOME_UNKNOWN', 'QUOTA_EXCEEDED'] as const)(
    'keeps the lock through %s, until it has recorded',
    async (code) => {
      const warn = vi.spyOn(optionWarnings, 'warnOnce').mockReturnValue();
      onTestFinished(() => warn.mockRestore());
      const { a, b, outcomeOf } = await start();
      let rival: Promise<string | undefined> | undefined;
      const result = a.runOnce('m', () => {
        failNext(a, code, code);
        rival = b.runOnce('m', () => 'b');
        return 'a';
      });
      expect([await outcomeOf(result), await rival]).toEqual(['a', 'a']);
      expect(warn.mock.calls.some(([each]) => each === 'LATCHKEY_RECORD_DELAYED')).toBe(code === 'QUOTA_EXCEEDED');
    },
  );

  it.each([
    [
      ['QUOTA_EXCEEDED'],
      {
        code: 'QUOTA_EXCEEDED',
        name: 'LatchkeyError',
        details: { hasRun: true, cause: 'QUOTA_EXCEEDED' },
        cause: { message: 'QUOTA_EXCEEDED' },
      },
    ],
    [['OUTCOME_UNKNOWN', 'UNAVAILABLE', 'PERMISSION_DENIED'], { code: 'OUTCOME_UNKNOWN', details: { hasRun: true } }],
    [[new InvalidArgumentError('refused')], { name: 'InvalidArgumentError', details: { hasRun: true } }],
    [[new RangeError('a bug')], { message: 'a bug' }],
  ] as const)('says what it knows of the record after %j and a cancellation', async (script, expected) => {
    const { a, outcomeOf } = await start();
    const cancel = new AbortController();
    const work = (): void => {
      failNext(a, ...script);
      cancel.abort();
    };
    expect(await outcomeOf(a.runOnce('m', work, { signal: cancel.signal }))).toMatchObject(expected);
  });

  it('records nothing if the lock is taken away while the record is on its way', async () => {
    const { a, b, outcomeOf } = await start();
    const result = a.runOnce('m', () => failNext(a, () => b.lock('once/m').forceRelease()));
    expect(await outcomeOf(result)).toMatchObject({ code: 'LOCK_NOT_HELD', details: { hasRun: true } });
    expect(await b.kv.get('once/m')).toBeNull();
  });

  it('records nothing for a function that has released its lock, and then lost its session', async () => {
    const { cluster, a, b, outcomeOf } = await start();
    const result = a.runOnce('m', async ({ lock, signal }) => {
      await Promise.all([lock.release(), whenAborted(signal)]);
      await cluster.expireSession(a);
    });
    await result.catch(() => undefined);
    expect([await outcomeOf(result), await b.kv.get('once/m')]).toMatchObject([{ code: 'LOCK_NOT_HELD' }, null]);
  });

  it('stores a result up to the limit, and no long error', () => {
    const result = 'x'.repeat(MAX_RESULT_BYTES - 2);
    expect([storableResult(undefined), storableResult(result)]).toStrictEqual([{}, { result }]);
    expect(storableResult(`${result}x`)).toEqual({ resultError: expect.stringContaining('65536 bytes') });
    expect(storableResult({ [result]: new Map() }).resultError?.length).toBeLessThanOrEqual(200);
  });
});
