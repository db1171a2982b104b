import type { RolloutAssignment } from '@latchkey/contracts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { microtasksDone, VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { refused } from '../../test-support/lease-world.js';
import { ManualRequests, openPromise, type OpenPromise } from '../../test-support/manual-requests.js';
import { Sleeps } from '../../waiting/sleeps.js';
import { AssignmentTask } from './assignment-task.js';
import type { Findings, Validation } from './reader.js';
import { OUTAGE_PAUSE_MS, Retries } from './retries.js';

const TIMEOUT_MS = 10_000;
const STARTED_AT_MS = 50_000;
const ASSIGNMENT = { id: 7, namespace: 'app', isAnswered: false, startRevision: 1, readers: [1, 2], changes: [] };
const NO_FINDINGS = { unused: [], defaulted: [] };

/** A function whose calls wait until the test answers them, oldest first. */
function manual<Value>() {
  const open: OpenPromise<Value>[] = [];
  const call = vi.fn(() => open.at(open.push(openPromise()) - 1)?.promise ?? expect.fail());
  const answer = (value: Value | Error) => {
    const oldest = open.shift() ?? expect.fail('nothing waits for an answer');
    if (value instanceof Error) oldest.reject(value);
    else oldest.resolve(value);
    return microtasksDone();
  };
  return Object.assign(call, { answer });
}

function reader() {
  const [check, findings] = [manual<Validation>(), manual<Findings>()];
  const pass = (isAffected = true) => check.answer({ reason: null, isAffected, findings });
  const find = (found: Partial<Findings>) => findings.answer({ path: '', isAffected: false, ...NO_FINDINGS, ...found });
  const [release, drop] = [vi.fn<() => void>(), vi.fn<() => void>()];
  return { check, findings, pass, find, release, drop, adopt: manual<void>(), health: manual<string | null>() };
}

/** A task for the readers `a` and `b`. The reader `c` is open, but not assigned yet. */
function started(role: RolloutAssignment['role'], more: Partial<RolloutAssignment> = {}) {
  const [clock, requests] = [new VirtualClock({ isForSdk: true }), new ManualRequests()];
  clock.freeze(STARTED_AT_MS);
  const [a, b, c] = [reader(), reader(), reader()];
  const open = new Map([a, b, c].map((each, index) => [index + 1, each]));
  const participants = (readers: readonly number[]) => readers.flatMap((id) => open.get(id) ?? []);
  const confirm = manual<void>();
  const parts = { clock, participants, confirm, requests: requests.port, sleeps: new Sleeps(clock) };
  const assignment = { ...ASSIGNMENT, role, ...more };
  const task = new AssignmentTask(Object({ ...parts, lease: { id: 'me' }, random: () => 0 }), assignment);
  task.start();
  const extend = (readers: number[], changed = {}) => task.extend({ ...assignment, readers, ...changed });
  const sent = (op: string) => requests.sent.filter(({ request }) => request.op === op);
  const reports = () =>
    sent('rolloutReport').map(({ request, options }) => {
      const { op: _, lease, id, ...verdict } = Object(request);
      expect([lease, id, options]).toEqual(['me', 7, { session: 'me' }]);
      return verdict;
    });
  return { clock, requests, open, a, b, c, confirm, task, extend, reports, beats: () => sent('rolloutHealth') };
}
type World = ReturnType<typeof started>;

/** A canary that has applied the candidate, and has asked its readers for their health. */
async function baking() {
  const world = started('canary');
  for (const each of [world.a, world.b]) await each.adopt.answer();
  await world.requests.respond('rolloutReport');
  return world;
}

const ENDS: [string, (world: World) => void][] = [
  ['the assignment ends', ({ task }) => task.end()],
  ['all its readers close', ({ open }) => open.clear()],
];

describe('a check', () => {
  it.each([
    [false, false, 'unaffected'],
    [true, false, 'accepted'],
    [false, true, 'accepted'],
  ])('waits for every reader (affected: %s, %s), and uses the candidate in none', async (first, second, verdict) => {
    const { clock, requests, a, b, c, task, reports } = started('check');
    await a.pass(first);
    expect(reports()).toEqual([]);
    await b.pass(second);
    await requests.respond('rolloutReport');
    await clock.advance(TIMEOUT_MS);
    expect([reports(), a.check.mock.calls]).toStrictEqual([[{ verdict }], [[task]]]);
    for (const unused of [a.adopt, a.health, a.findings, c.check]) expect(unused).not.toHaveBeenCalled();
  });

  it('reports the first rejection without waiting for a slower reader, and nothing after it', async () => {
    const { requests, a, b, reports } = started('check');
    await b.check.answer({ reason: 'too high' });
    await requests.respond('rolloutReport');
    await a.pass();
    expect(reports()).toEqual([{ verdict: 'rejected', reason: 'too high' }]);
  });

  it.each([true, false])('takes its verdict from the findings, if they come in time (affected: %s)', async (found) => {
    const { clock, a, b, reports } = started('check', { timeoutMs: TIMEOUT_MS });
    for (const each of [a, b]) await each.pass(!found);
    await a.find({ defaulted: ['x'], isAffected: found });
    await clock.advance(TIMEOUT_MS / 2 - 1);
    await b.find({ defaulted: ['y'] });
    const verdict = found ? 'accepted' : 'unaffected';
    expect(reports()).toEqual([{ ...NO_FINDINGS, verdict, readers: [1, 2], defaulted: ['x', 'y'], isCut: false }]);
  });

  it('asks its readers for their declared fields, and reports them, if the node wants them', async () => {
    const { a, b, reports } = started('check', { timeoutMs: TIMEOUT_MS, wantsDeclared: true });
    for (const each of [a, b]) await each.pass();
    for (const each of [a, b]) await each.find({ declared: ['x'] });
    expect([a.check.mock.calls, reports()]).toMatchObject([[[{ wantsDeclared: true }]], [{ declared: ['x'] }]]);
  });

  it('stops the search for findings when half of its time is over, and reports without them', async () => {
    const { clock, a, b, reports } = started('check', { timeoutMs: TIMEOUT_MS });
    await clock.advance(1_000);
    for (const each of [a, b]) await each.pass();
    await clock.advance(TIMEOUT_MS / 2 - 1_000);
    expect([reports(), a.findings.mock.calls]).toMatchObject([[{ verdict: 'accepted' }], [[{ aborted: true }]]]);
    expect(reports()[0]).not.toHaveProperty('unused');
  });

  it('reports without findings if their search fails', async () => {
    const { a, b, reports } = started('check', { timeoutMs: TIMEOUT_MS });
    for (const each of [a, b]) await each.pass();
    await a.findings.answer(new Error('a defect'));
    expect(reports()).toMatchObject([{ verdict: 'accepted' }]);
  });

  it('starts again after an outage, and forgets the earlier answers', async () => {
    const { clock, a, b, reports } = started('check');
    await a.pass(true);
    await b.check.answer(refused('UNAVAILABLE'));
    await clock.advance(OUTAGE_PAUSE_MS - 1);
    expect(a.check).toHaveBeenCalledOnce();
    await clock.advance(1);
    for (const each of [a, b]) await each.pass(false);
    expect(reports()).toEqual([{ verdict: 'unaffected' }]);
  });

  it('does not start again when it ends during an outage', async () => {
    const { clock, a, task } = started('check');
    await a.check.answer(refused('UNAVAILABLE'));
    task.end();
    expect(clock.armedTimerCount).toBe(0);
    await clock.advance(TIMEOUT_MS);
    expect(a.check).toHaveBeenCalledOnce();
  });

  it.each(ENDS)('vouches for nothing if %s meanwhile', async (_, end) => {
    const world = started('check', { timeoutMs: TIMEOUT_MS });
    for (const each of [world.a, world.b]) await each.pass();
    end(world);
    for (const each of [world.a, world.b]) await each.find({});
    expect(world.reports()).toEqual([]);
  });

  it('asks a reader that opens meanwhile, and names only the readers that each verdict rests on', async () => {
    const { a, b, c, extend, reports } = started('check', { timeoutMs: TIMEOUT_MS });
    extend([2, 1]);
    extend([1, 2, 3]);
    extend([1, 2, 3]);
    for (const asked of [
      [a, b],
      [a, b, c],
    ]) {
      for (const each of asked) await each.pass();
      for (const each of asked) await each.find({});
    }
    expect(reports()).toMatchObject([{ readers: [1, 2] }, { readers: [1, 2, 3] }]);
    expect([c.check.mock.calls.length, c.adopt.mock.calls]).toEqual([1, []]);
  });
});

describe('a canary', () => {
  it("gives its readers the latest assignment's changes, and the instance's confirmation", () => {
    const { confirm, task, extend } = started('canary');
    const changes = [{ key: 'max', value: null }];
    const changed = { changes, otherLayers: [{ namespace: 'base', changes }] };
    extend([1, 2, 3], changed);
    expect([task.id, task.namespace, task.changes, task.otherLayers]).toEqual([7, 'app', ...Object.values(changed)]);
    expect(task.confirm()).toBe(confirm.mock.results[0]?.value ?? 'not asked');
  });

  it.each([
    [{}, {}],
    [{ timeoutMs: TIMEOUT_MS }, { readers: [1, 2] }],
  ])('reports that it has applied the candidate only when every reader has (%j)', async (more, named) => {
    const { a, b, c, task, reports } = started('canary', more);
    await a.adopt.answer();
    expect([reports(), a.health.mock.calls]).toEqual([[], []]);
    await b.adopt.answer();
    expect(reports()).toStrictEqual([{ verdict: 'applied', ...named }]);
    expect([a.adopt.mock.calls, c.adopt.mock.calls, a.check.mock.calls]).toEqual([[[task]], [], []]);
  });

  it('does not vouch for slow readers when a later one has applied the candidate', async () => {
    const { a, b, c, extend, reports } = started('canary', { timeoutMs: TIMEOUT_MS });
    extend([1, 2, 3]);
    for (const each of [c, a]) await each.adopt.answer();
    expect(reports()).toEqual([]);
    await b.adopt.answer();
    expect(reports()).toMatchObject([{ readers: [1, 2] }, { readers: [1, 2, 3] }]);
    expect(a.adopt).toHaveBeenCalledOnce();
  });

  it.each(ENDS)('reports nothing if %s while it applies the candidate', async (_, end) => {
    const world = started('canary');
    end(world);
    for (const each of [world.a, world.b]) await each.adopt.answer();
    expect([world.requests.sent, world.a.health.mock.calls]).toEqual([[], []]);
  });

  it('reports its health each second once all readers have answered, without waiting for the cluster', async () => {
    const { clock, a, b, beats } = await baking();
    for (const count of [1, 2]) {
      await a.health.answer(null);
      expect(beats()).toHaveLength(count - 1);
      await b.health.answer(null);
      expect(beats().at(-1)).toMatchObject({
        request: { lease: 'me', id: 7 },
        options: { deadlineMs: clock.nowMs() + 2_000 },
      });
      await clock.advance(999);
      expect(a.health).toHaveBeenCalledTimes(count);
      await clock.advance(1);
    }
  });

  it('warns when its health is refused, and goes on', async () => {
    const warn = vi.spyOn(Retries.prototype, 'warn').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    const { clock, requests, a, b } = await baking();
    for (const each of [a, b]) await each.health.answer(null);
    await requests.respond('rolloutHealth', refused('PERMISSION_DENIED'));
    await clock.advance(1_000);
    expect([warn.mock.calls, a.health.mock.calls.length]).toMatchObject([[[{ code: 'PERMISSION_DENIED' }]], 2]);
  });

  it.each([...ENDS, ['a reader fails', ({ task }: World) => task.fail('applyFailed', 'no pool')] as const])(
    'does not call itself healthy if %s while it asks',
    async (_, end) => {
      const world = await baking();
      end(world);
      for (const each of [world.a, world.b]) await each.health.answer(null);
      expect([world.beats(), world.clock.armedTimerCount]).toEqual([[], 0]);
    },
  );

  it('drops the candidate from all readers as soon as one is unhealthy, and gives it to no other', async () => {
    const { a, b, c, task, extend, reports, beats } = await baking();
    await b.health.answer('errors');
    task.fail('applyFailed', 'a later reason');
    extend([1, 2, 3]);
    await a.health.answer(null);
    expect([task.isActive, a.drop.mock.calls, b.drop.mock.calls]).toEqual([false, [[task]], [[task]]]);
    expect([reports().slice(1), beats()]).toEqual([[{ verdict: 'unhealthy', reason: 'errors' }], []]);
    for (const unused of [c.adopt, c.drop, a.release]) expect(unused).not.toHaveBeenCalled();
  });

  it('releases its readers at the end, leaves no timer, and fails no more', async () => {
    const { clock, a, b, c, task, extend, reports } = await baking();
    for (const each of [a, b]) await each.health.answer(null);
    task.end();
    task.fail('applyFailed', 'late');
    extend([1, 2, 3]);
    expect([task.isActive, a.release.mock.calls, b.release.mock.calls]).toEqual([false, [[task]], [[task]]]);
    expect([reports().length, clock.armedTimerCount]).toEqual([1, 0]);
    for (const unused of [c.adopt, c.release, a.drop]) expect(unused).not.toHaveBeenCalled();
  });
});

describe('a report that does not get through', () => {
  async function reporting() {
    const world = started('canary');
    for (const each of [world.a, world.b]) await each.adopt.answer();
    return { ...world, lose: () => world.requests.respond('rolloutReport', refused('UNAVAILABLE')) };
  }

  it('is repeated after a pause, but after a failure only the failure is', async () => {
    const { clock, requests, task, lose, reports } = await reporting();
    await lose();
    expect(requests.open).toEqual([]);
    await clock.advance(OUTAGE_PAUSE_MS);
    task.fail('applyFailed', 'no pool');
    await lose().then(lose);
    await clock.advance(OUTAGE_PAUSE_MS);
    await requests.respond('rolloutReport');
    await clock.advance(TIMEOUT_MS);
    expect(reports().map(({ verdict }) => verdict)).toEqual(['applied', 'applied', 'applyFailed', 'applyFailed']);
  });

  it.each(['response', 'pause'])('is given up if the assignment ends during the wait for its %s', async (wait) => {
    const { clock, task, lose, reports } = await reporting();
    if (wait === 'pause') await lose();
    task.end();
    await (wait === 'pause' ? microtasksDone() : lose());
    expect([reports().length, clock.armedTimerCount]).toEqual([1, 0]);
  });
});
