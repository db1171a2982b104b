import { getEventListeners } from 'node:events';
import { UNRETURNED_REPORT_MS } from '@latchkey/contracts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { A_MOMENT_MS, ClientWorld, track } from '../test-support/client-world.js';
import { refused } from '../test-support/lease-world.js';
import { openPromise, type OpenPromise } from '../test-support/manual-requests.js';
import { RETRY_DELAY_MS } from '../waiting/backoff.js';
import type { ElectionRunOptions } from './election-handle.js';
import type { RunLeadership } from './leadership.js';

type Term = OpenPromise<string> & { readonly leadership: RunLeadership };

/** A candidate whose function ends when the test says so. */
async function candidate() {
  const world = new ClientWorld();
  const { core, client } = await world.connect();
  const terms: Term[] = [];
  const stop = new AbortController();
  const pass = (ms = A_MOMENT_MS) => world.clock.advance(ms);
  const work = (leadership: RunLeadership): Promise<string> => {
    const term = { ...openPromise<string>(), leadership };
    terms.push(term);
    return term.promise;
  };
  const run = async (options: ElectionRunOptions = { signal: stop.signal }) => {
    const outcome = track(client.election('e').run('a', work, options));
    await pass();
    return outcome;
  };
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  const send = vi.spyOn(core.queues.reports, 'send').mockReturnValue();
  return {
    reports: () => send.mock.calls.map(([event, , limitMs]) => [event, limitMs].join(' ').trim()),
    ...{ world, core, client, terms, stop, pass, run, stderr },
    first: () => terms[0] ?? expect.fail('it has not led'),
    entries: () => world.cluster.store.queue('elections', 'e').length,
  };
}
type Candidate = Awaited<ReturnType<typeof candidate>>;

describe('a term', () => {
  it.each(['resolved', 'rejected'])('lasts until the function has %s, and ends before the call', async (state) => {
    const { core, stop, run, first, entries, pass } = await candidate();
    const outcome = await run();
    expect(core.work.all.map(({ facts }) => facts)).toContainEqual({ name: 'election e', endsAtShutdown: true });
    first()[state === 'resolved' ? 'resolve' : 'reject']('done');
    await pass(0);
    expect([outcome.state, entries()]).toEqual(['pending', 1]);
    await pass();
    expect([outcome, entries(), core.work.all]).toEqual([{ state, value: 'done' }, 0, []]);
    expect(getEventListeners(stop.signal, 'abort')).toEqual([]);
  });

  it.each<[string, (world: Candidate) => void]>([
    ['its signal', ({ stop }) => stop.abort('stop')],
    ['a shutdown', ({ core }) => core.work.shutdown.abort('stop')],
  ])('is asked to end by %s, and lasts until the function has', async (_, ask) => {
    const world = await candidate();
    const { run, first, entries, pass, terms } = world;
    const outcome = await run();
    ask(world);
    await pass();
    expect([first().leadership.signal.reason, entries(), outcome.state]).toEqual(['stop', 1, 'pending']);
    first().reject('stop');
    await pass();
    expect([outcome, entries(), terms.length]).toEqual([{ state: 'resolved', value: undefined }, 0, 1]);
  });

  it.each([
    ['resolve', 'done'],
    ['reject', undefined],
  ] as const)('that the function resigns is the last one, if it goes on to %s', async (end, value) => {
    const { run, first, pass, terms } = await candidate();
    const outcome = await run();
    void first().leadership.resign();
    first()[end](value ?? first().leadership.signal.reason);
    await pass();
    expect([outcome, terms.length]).toEqual([{ state: 'resolved', value }, 1]);
  });

  it.each([
    ['a result', 0],
    ['the reason of its signal', 0],
    ['its own error', 1],
  ])('that is lost is followed by the next only after the function has ended with %s', async (end, lines) => {
    const { core, run, first, pass, terms, entries, stderr, world } = await candidate();
    const outcome = await run();
    world.cluster.store.endLease(core.session?.id ?? '');
    core.session?.lose('the test expired it');
    await pass(2_000);
    expect([terms.length, entries()]).toEqual([1, 0]);
    if (end === 'a result') first().resolve('done');
    else first().reject(end === 'its own error' ? new Error('no database') : first().leadership.signal.reason);
    await pass();
    expect([terms.length, outcome.state, stderr.mock.calls.length]).toEqual([2, 'pending', lines]);
  });

  it('has no result if the process was paused past its lease, although no timer has fired', async () => {
    const { world, run, first, pass } = await candidate();
    const outcome = await run();
    world.clock.freeze(20_000);
    first().resolve('done');
    await pass();
    expect(outcome.state).toBe('pending');
  });

  it.each<[string, (world: Candidate) => void]>([
    ['stopped', ({ stop }) => stop.abort()],
    ['paused', ({ world }) => world.clock.freeze(20_000)],
  ])('does not begin if the candidate is %s just after the grant', async (_, interrupt) => {
    const world = await candidate();
    const { queues } = world.core;
    const acquire = queues.acquire.bind(queues);
    vi.spyOn(queues, 'acquire')
      .mockReturnValue(openPromise<never>().promise)
      .mockImplementationOnce((request) => acquire(request).finally(() => interrupt(world)));
    await world.run();
    expect([world.terms, world.core.queues.heldCount]).toEqual([[], 0]);
  });
});

describe('a leader that hangs or fails', () => {
  it.each([
    [0, ['failed 1000']],
    [2, []],
  ])('resigns at its progressTimeoutMs, after %i calls of progress, and reports %j', async (count, expected) => {
    const { run, first, pass, entries, stderr, reports } = await candidate();
    await run({ progressTimeoutMs: 1_000 });
    for (let calls = 0; calls < count; calls += 1) await pass(600).then(first().leadership.progress);
    await pass(900);
    expect(entries()).toBe(1);
    await pass(100 + A_MOMENT_MS);
    expect([first().leadership.signal.reason.details, entries()]).toEqual([{ reason: 'progressTimeoutMs' }, 0]);
    expect([reports(), stderr.mock.calls]).toEqual([expected, [[expect.stringContaining('and resigns')]]]);
  });

  it.each<[string, string[], (world: Candidate) => unknown]>([
    ['lost', ['unreturned'], ({ core }) => core.session?.lose('the test expired it')],
    ['resigned', [], ({ first }) => void first().leadership.resign()],
  ])('and goes on after its term is %s reports %j', async (_, expected, end) => {
    const world = await candidate();
    await world.run();
    end(world);
    await world.pass(UNRETURNED_REPORT_MS);
    expect(world.reports()).toEqual(expected);
  });

  it.each([
    [false, ['failed']],
    [true, []],
  ])('with its own error (asked to stop: %s) reports %j', async (isStopping, expected) => {
    const { run, first, pass, stop, reports } = await candidate();
    await run();
    if (isStopping) stop.abort();
    first().reject(new Error('no database'));
    await pass();
    expect(reports()).toEqual(expected);
  });
});

describe('a campaign', () => {
  it.each([
    ['UNAVAILABLE', {}, 'pending', 1],
    ['UNAVAILABLE', { waitMs: Infinity }, 'pending', 1],
    ['UNAVAILABLE', { waitMs: 5_000 }, 'rejected', 0],
    ['PERMISSION_DENIED', {}, 'rejected', 0],
  ] as const)('that fails with %s, given %j, is %s', async (code, options, state, termCount) => {
    const { core, run, terms, pass } = await candidate();
    vi.spyOn(core.queues, 'acquire').mockRejectedValueOnce(refused(code));
    const outcome = await run(options);
    expect(terms).toEqual([]);
    await pass(RETRY_DELAY_MS);
    expect([outcome.state, terms.length]).toEqual([state, termCount]);
  });

  it.each<[string, (world: Candidate) => unknown]>([
    ['its signal', ({ stop }) => stop.abort()],
    ['a close', ({ client }) => void client.close()],
  ])('ends at %s without an error', async (_, end) => {
    const world = await candidate();
    const rival = await world.world.connect();
    await world.world.finish(rival.client.election('e').campaign('b'));
    const outcome = await world.run();
    end(world);
    await world.pass();
    expect([outcome, world.entries()]).toEqual([{ state: 'resolved', value: undefined }, 1]);
  });

  it.each<[string, string, (world: Candidate) => unknown]>([
    ['its signal', 'resolved', ({ stop }) => stop.abort()],
    ['a shutdown', 'resolved', ({ client, world }) => world.finish(client.shutdown())],
    ['a close', 'rejected', ({ client, world }) => world.finish(client.close())],
  ])('after %s does not begin, and the call is %s', async (_, state, end) => {
    const world = await candidate();
    await end(world);
    const acquire = vi.spyOn(world.core.queues, 'acquire');
    expect([(await world.run()).state, acquire.mock.calls]).toEqual([state, []]);
  });
});
