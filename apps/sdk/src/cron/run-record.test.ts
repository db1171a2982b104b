import type { ClientRequest, CronRunRecord } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import { ClientClosedError, LatchkeyError } from '../errors/latchkey-error.js';
import { track } from '../test-support/client-world.js';
import { refused } from '../test-support/lease-world.js';
import { openPromise } from '../test-support/manual-requests.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import { RETRY_DELAY_MS } from '../waiting/backoff.js';
import { ClaimStorage } from './claim-storage.js';
import type { CronDefinition } from './cron-definition.js';
import type { Start } from './decision.js';
import { FullStorage } from './full-storage.js';
import { MAX_INTERRUPTIONS } from './interruptions.js';
import { RunRecord } from './run-record.js';

const FIRE_MS = Date.UTC(2030, 0, 2, 3);
const NOW_MS = FIRE_MS + 500;
const DUE: Start = {
  type: 'start',
  reason: 'due',
  fireTimeMs: FIRE_MS,
  slot: 'run',
  attempt: 1,
  lostLocks: 0,
  request: undefined,
};
const REQUEST = { author: 'ann', comment: null, atMs: 0, id: 1 };
const RETRY = { attempts: 3, backoffMs: 1_000 };
const NEVER = new AbortController().signal;
const STOP = { interruptedBy: 'stop' } as const;

/** The holder of a job's lock, on a node in this process. */
async function holder(options: Partial<CronDefinition> = {}) {
  const cluster = await startVirtualCluster();
  const [client, operator] = [await cluster.connect(), await cluster.connect()];
  const core = CORES.get(client) ?? expect.fail('not a client');
  const log = { warn: vi.fn<(line: string) => void>(), error: vi.fn<(line: string) => void>() };
  const host = { log, clock: { nowMs: () => NOW_MS } };
  const job = { name: 'billing', catchUp: true, ...options };
  const storage = new FullStorage(Object(host), Object(job), core, new ClaimStorage('billing', client));
  const hold = await core.queues.acquire({ space: 'locks', name: 'cron/billing' });
  const { keys } = storage;
  const send = core.requests.call.bind(core.requests);
  const call = vi.spyOn(core.requests, 'call');
  const attempt = async (start: Partial<Start> = {}) =>
    new RunRecord(storage, hold, await storage.readRecords(), { ...DUE, ...start }).begin();
  const stored = async (key = keys.run) => JSON.parse((await operator.kv.get(key))?.text() ?? 'null');
  /** The next requests of this operation fail, one with each error. */
  const failNext = (op: ClientRequest['op'], ...errors: Error[]) =>
    call.mockImplementation((request, callOptions) =>
      request.op === op && errors.length > 0 ? Promise.reject(errors.shift()) : send(request, callOptions),
    );
  return {
    ...{ cluster, client, operator, core, log, storage, hold, keys, send, call, attempt, stored, failNext },
    checkpointKey: keys.checkpoints + FIRE_MS,
    begin: async (start?: Partial<Start>) => (await attempt(start)) ?? expect.fail('the run has not started'),
    /** Takes the lock away, and keeps that from its holder. */
    unlockSilently: async () => {
      vi.spyOn(hold, 'lose').mockReturnValue();
      await operator.lock('cron/billing').forceRelease();
    },
    pass: (retries: number) => cluster.advanceTime(retries * RETRY_DELAY_MS + 10),
  };
}

describe('the start of a run', () => {
  it('is refused at the quota if the job has retries, which need its record', async () => {
    const { storage, hold, failNext } = await holder({ catchUp: false, retry: RETRY });
    const view = await storage.readRecords();
    failNext('txn', ...Array.from({ length: 5 }, () => refused('QUOTA_EXCEEDED')));
    const claim = vi.spyOn(ClaimStorage.prototype, 'begin');
    await expect(storage.begin(view, DUE, hold)).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
    expect(claim).not.toHaveBeenCalled();
  });

  it.each<[Partial<CronDefinition>, Partial<Start>, Partial<CronRunRecord>]>([
    [{}, {}, {}],
    [{ runsAll: true, timeoutMs: 5 }, { lostLocks: 1 }, { runsAll: true, timeoutMs: 5, lostLocks: 1 }],
    [{ retry: RETRY }, { failures: 1 }, { retry: { attempt: 2, attempts: 3 } }],
    [{ retry: RETRY }, { request: REQUEST }, { request: REQUEST }],
    [{}, { slot: 'extra' }, {}],
    [{}, { slot: 'extra', fireTimeMs: FIRE_MS - 1_000 }, { fireTimeMs: FIRE_MS - 1_000, isOffSchedule: true }],
    [{}, { fireTimeMs: FIRE_MS - 1_000 }, { fireTimeMs: FIRE_MS - 1_000 }],
  ])('with the options %j and %j stores what a successor needs', async (options, start, fields) => {
    const { operator, core, hold, keys, begin, stored } = await holder(options);
    const schedules = [{ expression: '0 3 * * *', timeZone: 'UTC', sinceMs: FIRE_MS - 60_000, untilMs: null }];
    await operator.kv.put(keys.job, JSON.stringify({ schedules }));
    await begin(start);
    const { fencingToken } = hold;
    const common = { fireTimeMs: FIRE_MS, attempt: 1, fencingToken, instance: core.instance, catchUp: true };
    const running = { startedAtMs: NOW_MS, endedAtMs: null, outcome: 'running', error: null };
    expect(await stored(keys[start.slot ?? 'run'])).toEqual({ ...common, ...running, ...fields });
  });

  it.each([
    ['unfinished', 7],
    ['due', undefined],
  ] as const)('that is %s gets the checkpoint %s', async (reason, expected) => {
    const { operator, checkpointKey, begin } = await holder();
    await operator.kv.put(checkpointKey, '7');
    expect((await begin({ reason })).checkpoint).toBe(expected);
  });

  it('stores nothing once the cluster has ended the hold', async () => {
    const { attempt, stored, unlockSilently } = await holder();
    await unlockSilently();
    expect([await attempt(), await stored()]).toEqual([null, null]);
  });

  it('is not looked for after a refusal', async () => {
    const { call, attempt, failNext, pass } = await holder();
    failNext('txn', refused('UNAVAILABLE'));
    await expect(attempt()).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    await pass(1);
    expect(call.mock.lastCall?.[0]).toBe(call.mock.calls.find(([{ op }]) => op === 'txn')?.[0]);
  });

  describe('with an unknown outcome', () => {
    async function timedOut() {
      const world = await holder();
      world.failNext('txn', refused('OUTCOME_UNKNOWN'));
      await expect(world.attempt()).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
      const [start] = world.call.mock.calls.find(([{ op }]) => op === 'txn') ?? expect.fail('no start');
      await world.pass(1);
      return { ...world, start };
    }

    it('is ended as interrupted if it is stored late', async () => {
      const { send, start, stored, pass, log } = await timedOut();
      await send(start);
      await pass(1);
      expect([(await stored()).outcome, log.warn.mock.calls]).toEqual(['interrupted', []]);
    });

    it('is looked for once more as soon as the hold has ended, and then no longer', async () => {
      const { call, unlockSilently, pass } = await timedOut();
      await unlockSilently();
      call.mockClear();
      await pass(1);
      expect(call.mock.calls.map(([{ op }]) => op)).toEqual(['range', 'range', 'txn', 'range', 'range']);
      call.mockClear();
      await pass(2);
      expect(call).not.toHaveBeenCalled();
    });

    it('is no longer looked for when the pauses of the client have ended', async () => {
      const { core, call, pass } = await timedOut();
      call.mockClear();
      core.sleeps.close();
      await pass(1);
      expect(call).not.toHaveBeenCalled();
    });
  });
});

describe('a fire time that is interrupted again and again', () => {
  async function interrupted(fields: Partial<CronRunRecord>) {
    const world = await holder();
    const last = { fireTimeMs: FIRE_MS, fencingToken: 1, outcome: 'running', endedAtMs: null, catchUp: true, ...STOP };
    const record = { ...last, interruptions: MAX_INTERRUPTIONS - 1, ...fields };
    await world.operator.kv.put(world.keys.run, JSON.stringify(record));
    return world;
  }

  it.each([
    [null, NOW_MS],
    [FIRE_MS, FIRE_MS],
  ])('is given up at the limit, with the end %s as %i', async (endedAtMs, expectedMs) => {
    const { attempt, stored, log } = await interrupted({ endedAtMs });
    expect(await attempt({ reason: 'unfinished' })).toBeNull();
    const error = expect.stringContaining('given up');
    expect(await stored()).toMatchObject({ outcome: 'failed', fencingToken: 1, endedAtMs: expectedMs, error });
    expect(await stored()).not.toHaveProperty('interruptedBy');
    expect(log.error).toHaveBeenCalledOnce();
  });

  it('is not given up by a former holder', async () => {
    const { attempt, stored, log, unlockSilently } = await interrupted({});
    await unlockSilently();
    expect(await attempt({ reason: 'unfinished' })).toBeNull();
    expect([(await stored()).outcome, log.error.mock.calls]).toEqual(['running', []]);
  });

  it.each<[Partial<CronRunRecord>, Start['reason'], number | undefined]>([
    [{ interruptions: MAX_INTERRUPTIONS - 2 }, 'unfinished', MAX_INTERRUPTIONS - 1],
    [{ checkpointHash: 'an earlier one' }, 'unfinished', undefined],
    [{}, 'retry', undefined],
  ])('goes on after %j as %s, with the count %s', async (fields, reason, count) => {
    const { begin, stored } = await interrupted(fields);
    await begin({ reason });
    expect((await stored()).interruptions).toBe(count);
  });
});

describe('a save', () => {
  it.each([
    [{ catchUp: true }, 0],
    [{ catchUp: false, retry: RETRY }, 0],
    [{ catchUp: false }, 1],
  ])('with %j causes %i warnings that nothing resumes it', async (options, count) => {
    const { begin, stored, checkpointKey, log } = await holder(options);
    await (await begin()).save(1, NEVER);
    expect([await stored(checkpointKey), log.warn.mock.calls.length]).toEqual([1, count]);
  });

  it('is repeated behind the try that may still be in flight, and before a later save', async () => {
    const { begin, call, failNext, stored, checkpointKey, pass } = await holder();
    const run = await begin();
    failNext('txn', refused('OUTCOME_UNKNOWN')).mockClear();
    void run.save(1, NEVER);
    await pass(0);
    void run.save(2, NEVER);
    await pass(1);
    expect(call.mock.calls.map(([, options]) => options?.afterAllEarlier)).toEqual([false, true, false]);
    expect(await stored(checkpointKey)).toBe(2);
  });

  it('counts as in flight until it has settled, although a later one has failed at once', async () => {
    const { begin, failNext, pass } = await holder();
    const run = await begin();
    failNext('txn', refused('UNAVAILABLE'));
    void run.save(1, NEVER);
    await expect(run.save(1n, NEVER)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    const saves = track(Promise.resolve(run.saves));
    await pass(0);
    expect(saves.state).toBe('pending');
    await pass(1);
    expect(saves.state).toBe('resolved');
  });

  it.each([
    ['PERMISSION_DENIED', NEVER],
    ['UNAVAILABLE', AbortSignal.abort()],
  ] as const)('fails with %s if that is no outage, or the run has been told to stop', async (code, signal) => {
    const { begin, failNext, pass } = await holder();
    const run = await begin();
    failNext('txn', refused(code));
    const saving = track(run.save(1, signal));
    await pass(0);
    expect(saving.value).toMatchObject({ code });
  });
});

describe('a note', () => {
  it('is stored under the session, and only a timeout replaces it', async () => {
    const { begin, call, hold, stored } = await holder();
    const run = await begin();
    await run.note(STOP);
    await run.note({ interruptedBy: 'crash' });
    expect(call.mock.lastCall?.[1]).toEqual({ session: hold.parts.lease.id });
    expect(await stored()).toMatchObject({ outcome: 'running', fencingToken: hold.fencingToken, ...STOP });
    await run.note({ timedOutAtMs: 5 });
    expect(await stored()).toMatchObject({ outcome: 'running', timedOutAtMs: 5 });
  });

  it('of a timeout waits for the one that is in flight', async () => {
    const { begin, stored } = await holder();
    const run = await begin();
    await Promise.all([run.note(STOP), run.note({ timedOutAtMs: 5 })]);
    expect(await stored()).toMatchObject({ timedOutAtMs: 5 });
  });

  it("does not overwrite a successor's record", async () => {
    const { operator, keys, begin, stored } = await holder();
    const run = await begin();
    await operator.kv.put(keys.run, '"successor"');
    await run.note(STOP);
    expect(await stored()).toBe('successor');
  });

  it('outlasts an outage and the session', async () => {
    const { cluster, client, begin, failNext, stored, pass } = await holder();
    const run = await begin();
    failNext('put', refused('UNAVAILABLE'));
    void run.note(STOP);
    await cluster.expireSession(client);
    await pass(1);
    expect(await stored()).toMatchObject(STOP);
  });
});

describe('the outcome', () => {
  it('of a success deletes the checkpoint, in a single request', async () => {
    const { begin, call, stored, checkpointKey } = await holder();
    const run = await begin();
    await Promise.all([run.save(1, NEVER), run.note(STOP)]);
    call.mockClear();
    await run.end({ outcome: 'succeeded' }, undefined);
    expect(await stored()).toMatchObject({ outcome: 'succeeded', endedAtMs: NOW_MS, error: null });
    expect([await stored(checkpointKey), call.mock.calls.length]).toEqual([null, 1]);
  });

  it('is stored after an outage, a compaction and a change of the records', async () => {
    const { operator, keys, begin, failNext, stored, pass } = await holder();
    const run = await begin();
    await operator.kv.put(keys.summary, '{}');
    failNext('range', refused('UNAVAILABLE'), ...Array.from({ length: 20 }, () => refused('COMPACTED')));
    void run.end({ outcome: 'failed' }, new Error('no database'));
    await pass(21);
    expect(await stored()).toMatchObject({ outcome: 'failed', error: expect.stringContaining('no database') });
  });

  it('does not bring back a job that was removed', async () => {
    const { operator, keys, begin, stored, log } = await holder();
    const run = await begin();
    await operator.kv.delete(keys.run);
    await run.end({ outcome: 'failed' }, undefined);
    expect([await stored(), log.warn.mock.calls]).toEqual([null, []]);
  });

  it.each<[string, Error[], string, number]>([
    ['loses its error at the quota', [refused('QUOTA_EXCEEDED')], 'failed', 0],
    ['is given up if that is not enough', [refused('QUOTA_EXCEEDED'), refused('QUOTA_EXCEEDED')], 'running', 1],
    ['is given up after a refusal', [refused('PERMISSION_DENIED')], 'running', 1],
    ['is given up silently after a close', [new ClientClosedError()], 'running', 0],
  ])('%s', async (_, errors, outcome, warnings) => {
    const { storage, begin, stored, log } = await holder();
    const run = await begin();
    const commit = vi.spyOn(storage, 'commit');
    for (const error of errors) commit.mockRejectedValueOnce(error);
    await run.end({ outcome: 'failed' }, new Error('no database'));
    expect([await stored(), log.warn.mock.calls.length]).toMatchObject([{ outcome, error: null }, warnings]);
  });

  it('is not tried again when the pauses of the client have ended', async () => {
    const { core, storage, begin, stored } = await holder();
    const run = await begin();
    const commit = openPromise<null>();
    vi.spyOn(storage, 'commit').mockReturnValueOnce(commit.promise);
    const ending = run.end({ outcome: 'failed' }, undefined);
    core.sleeps.close();
    commit.reject(new LatchkeyError('UNAVAILABLE', 'no node'));
    await ending;
    expect((await stored()).outcome).toBe('running');
  });
});

it.each(['released', 'lost', 'released after the end'])(
  'tells the next holder whether the lock was %s',
  async (how) => {
    const { operator, hold, keys, begin, pass } = await holder();
    const run = await begin();
    if (how === 'released after the end') await run.end({ outcome: 'succeeded' }, undefined);
    await (how === 'lost' ? operator.lock('cron/billing').forceRelease() : hold.release());
    await pass(0);
    const entry = await operator.kv.get(keys.released);
    expect(entry && [entry.json(), entry.lease]).toEqual(
      how === 'released' ? [hold.fencingToken, hold.parts.lease.id] : null,
    );
  },
);
