import { setImmediate } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { collectWholeHeap } from '../../../../../test/support/heap.js';
import { track } from '../../test-support/client-world.js';
import { refused } from '../../test-support/lease-world.js';
import { canaryCandidate, LiveWorld, stateOf } from '../../test-support/live-world.js';
import { openPromise } from '../../test-support/manual-requests.js';
import type { Candidate } from '../readers/reader.js';
import { OUTAGE_PAUSE_MS } from '../readers/retries.js';
import { CandidateViews } from './candidate-views.js';

/** A reader whose candidates append their keys to the stored text. Those that begin with `-` change nothing. */
function reader() {
  const world = new LiveWorld();
  const cluster = { revision: 1, text: 'a' };
  const read = vi.fn(async () => {
    const { revision, text } = cluster;
    return async (candidates: readonly Candidate[]) => {
      const keys = candidates.flatMap(({ changes }) => changes.map(({ key }) => key));
      return stateOf(revision, text + keys.filter((key) => !key.startsWith('-')).join(''));
    };
  });
  const source = Object({ read, layersOf: (candidate: Candidate) => [candidate] });
  const { hooks, value, sleeps, candidateFailed } = world;
  const views = new CandidateViews({ source, hooks, value, sleeps, candidateFailed }, stateOf(1, 'a'));
  views.opened();
  const write = (text: string): void => void Object.assign(cluster, { revision: cluster.revision + 1, text });
  const deliver = (): void => views.stored(stateOf(cluster.revision, cluster.text), true);
  return { world, views, read, write, deliver };
}

async function canary() {
  const [parts, x] = [reader(), canaryCandidate('x')];
  const adopted = track(parts.views.adopt(x));
  expect([await parts.world.seen(), adopted.state]).toEqual(['apply ax, show ax', 'resolved']);
  return { ...parts, x };
}

describe('a reader that is no canary', () => {
  it('uses each newer state without a read', async () => {
    const { world, views, read, write, deliver } = reader();
    views.dropAll();
    await world.seen();
    expect(world.standings).toEqual([]);
    write('b');
    deliver();
    deliver();
    await views.settled();
    expect([world.text, await world.seen(), read.mock.calls]).toEqual(['b', 'apply b, show b, accept 2', []]);
    const positions = [stateOf(2, ''), stateOf(3, ''), { revision: 1, historyEpoch: -1 }];
    expect(positions.map((position) => views.hasSeen(position))).toEqual([true, false, false]);
  });

  it('only validates a candidate that it checks', async () => {
    const { world, views } = reader();
    expect(await views.check(canaryCandidate('x'))).toMatchObject({ reason: null, isAffected: true });
    expect(await views.check(canaryCandidate('-x'))).toMatchObject({ reason: null, isAffected: false });
    expect(await views.check(canaryCandidate('bad'))).toEqual({ reason: 'abad is invalid' });
    expect([await world.seen(), world.text, world.validate.mock.calls.length]).toEqual(['', 'a', 3]);
  });

  it.each([undefined, []])('says what a candidate with the other layers %j does', async (otherLayers) => {
    const { world, views } = reader();
    const findings = vi.spyOn(world.hooks, 'findings').mockResolvedValue(Object({ path: '' }));
    const { id, namespace, changes } = canaryCandidate('x');
    const validation = Object(await views.check({ id, namespace, changes, otherLayers }));
    expect(await validation.findings()).toEqual({ path: '', written: otherLayers && new Set(['x']) });
    const states = { stored: stateOf(1, 'a'), state: stateOf(1, 'ax'), output: { text: 'ax' } };
    expect(findings.mock.lastCall?.[0]).toEqual({ candidate: { id, namespace, changes }, ...states });
  });

  it('gives no verdict in an outage, and rejects what it may not read', async () => {
    const { views, read } = reader();
    read.mockRejectedValueOnce(refused('UNAVAILABLE')).mockRejectedValueOnce(refused('PERMISSION_DENIED'));
    await expect(views.check(canaryCandidate('x'))).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    expect((await views.check(canaryCandidate('x'))).reason).toContain('cannot be read');
  });
});

describe('a canary', () => {
  it('uses no candidate before it is open', async () => {
    const { world, read } = reader();
    const views = new CandidateViews(Object({ value: world.value, source: { read } }), stateOf(1, 'a'));
    void views.adopt(canaryCandidate('x'));
    expect(await world.seen()).toBe('');
    views.opened();
    expect(await world.seen()).toBe('apply ax, show ax');
  });

  it('has adopted a candidate only when its listeners have heard of it', async () => {
    const { world, read } = reader();
    const heard = openPromise();
    const parts = { value: world.value, source: { read }, announced: () => heard.promise };
    const views = new CandidateViews(Object(parts), stateOf(1, 'a'));
    views.opened();
    const adopted = track(views.adopt(canaryCandidate('x')));
    expect([await world.seen(), adopted.state]).toEqual(['apply ax, show ax', 'pending']);
    heard.resolve();
    expect([await world.seen(), adopted.state]).toEqual(['', 'resolved']);
  });

  it('keeps nothing of a candidate that it has dropped', async () => {
    const { world, views } = reader();
    // Without mocks, which would keep it.
    const candidate = new WeakRef({ ...canaryCandidate('x'), confirm: () => Promise.resolve() });
    await views.adopt(candidate.deref() ?? expect.fail());
    views.dropAll();
    await world.seen();
    await setImmediate();
    collectWholeHeap();
    expect([candidate.deref(), views.hasSeen(stateOf(1, 'a'))]).toEqual([undefined, true]);
  });

  it('checks another candidate alone, and together with its own', async () => {
    const { world, views } = await canary();
    world.validate.mockClear();
    expect(await views.check(canaryCandidate('-y'))).toMatchObject({ reason: null, isAffected: true });
    expect(world.validate.mock.calls).toEqual([[{ text: 'a' }], [{ text: 'ax' }]]);
  });

  it('lays its candidate over a write, and never shows that write alone', async () => {
    const { world, views, write, deliver } = await canary();
    write('b');
    deliver();
    await views.settled();
    expect([world.text, await world.seen()]).toEqual(['bx', 'apply bx, show bx']);
  });

  it.each([
    ['an abort', 'a', 'apply a, show a'],
    ['a promotion that its watch has not delivered', 'ax', 'accept 2'],
  ])('reads the stored settings after %s, and then follows its watch again', async (_, text, seen) => {
    const { world, views, x, read, write, deliver } = await canary();
    write(text);
    views.release(x);
    expect(await world.seen()).toBe(seen);
    read.mockClear();
    write('c');
    deliver();
    expect([await world.seen(), read.mock.calls]).toEqual(['apply c, show c, accept 3', []]);
  });

  it('does not lay a candidate over its own promotion', async () => {
    const { world, views, x, write, deliver } = await canary();
    const confirmed = openPromise();
    x.confirm.mockReturnValueOnce(confirmed.promise);
    write('ax');
    deliver();
    expect(await world.seen()).toBe('');
    views.release(x);
    confirmed.resolve();
    expect(await world.seen()).toBe('accept 2');
  });

  it('does not go back behind a write that arrives during its last read', async () => {
    const { world, views, x, read, write, deliver } = await canary();
    const earlier = await read();
    read.mockImplementationOnce(async () => (write('b'), deliver(), earlier));
    views.release(x);
    expect(await world.seen()).toBe('apply b, show b, accept 2');
  });

  it.each(['drop', 'dropAll'] as const)('leaves its candidate at a %s without the cluster', async (method) => {
    const { world, views, x, read } = await canary();
    read.mockClear();
    views[method](x);
    expect([await world.seen(), read.mock.calls]).toEqual(['apply a, show a', []]);
    void views.adopt(canaryCandidate('y'));
    expect(await world.seen()).toBe('apply ay, show ay');
  });

  it('ignores the end of a candidate that it does not have', async () => {
    const { world, views, read } = await canary();
    views.drop(canaryCandidate('y'));
    views.release(canaryCandidate('y'));
    expect([await world.seen(), read.mock.calls.length]).toEqual(['', 1]);
  });

  it.each([
    [true, 'apply a, show a, apply ax, show ax'],
    [false, ''],
  ])('that drops one of two candidates (in use: %s) goes on with the other', async (isInUse, seen) => {
    const { world, views } = await canary();
    const y = canaryCandidate('y');
    const adopted = track(views.adopt(y));
    if (isInUse) await world.seen();
    views.drop(y);
    expect([await world.seen(), adopted.state]).toEqual([seen, 'resolved']);
  });

  it.each(['resolve', 'reject'] as const)('uses no candidate that was dropped during a read (%s)', async (end) => {
    const { world, views, read } = reader();
    const [x, slow, result] = [canaryCandidate('x'), openPromise(), await read()];
    read.mockReturnValueOnce(slow.promise.then(() => result));
    const adopted = track(views.adopt(x));
    await world.seen();
    views.dropAll();
    const settled = track(views.settled());
    await world.seen();
    expect([adopted.state, settled.state]).toEqual(['resolved', 'resolved']);
    slow[end](undefined);
    expect([await world.seen(), x.isActive]).toEqual(['', true]);
  });

  it('keeps its candidate through an outage, until it can read the settings', async () => {
    const { world, views, x, read } = await canary();
    read.mockRejectedValueOnce(refused('UNAVAILABLE'));
    views.release(x);
    expect([await world.seen(OUTAGE_PAUSE_MS - 1), await world.seen(1)]).toEqual(['', 'apply a, show a']);
  });

  it('that may not read the settings rejects its newest candidate, or leaves the one that has ended', async () => {
    const { world, views, x, read } = await canary();
    const others = ['y', 'z'].map(canaryCandidate);
    read.mockRejectedValue(refused('PERMISSION_DENIED'));
    for (const candidate of others) void views.adopt(candidate);
    await world.seen();
    expect(others.map(({ fail }) => fail.mock.calls)).toEqual([
      [],
      [['rejected', expect.stringContaining('PERMISSION_DENIED')]],
    ]);
    for (const candidate of [x, ...others]) views.release(candidate);
    expect(await world.seen()).toBe('apply a, show a');
  });

  it('tells why it is unhealthy', async () => {
    const { world, views } = await canary();
    world.health.mockReturnValueOnce(false);
    expect([await views.health(), await views.health()]).toEqual(['health returned false', null]);
    expect(await world.seen()).toBe('candidate failed');
  });
});
