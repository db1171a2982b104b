import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { canaryCandidate, LiveWorld, stateOf, type Settings } from '../../test-support/live-world.js';
import { openPromise } from '../../test-support/manual-requests.js';
import type { CanaryCandidate } from '../readers/reader.js';
import { DEFAULT_HOOK_TIMEOUT_MS } from './hooks.js';
import { LostSettings } from './lost-settings.js';

function store(world: LiveWorld, revision: number, text: string, isWrite = true): Promise<string> {
  void world.value.offerStored(stateOf(revision, text), isWrite);
  return world.seen();
}

function overlay(world: LiveWorld, text: string, candidates: CanaryCandidate[], stored = stateOf(1, 'a')) {
  void world.value.offerOverlay(stored, { state: stateOf(stored.revision, text), candidates });
  return world.seen();
}

async function canary() {
  const [world, candidate] = [new LiveWorld(), canaryCandidate('x')];
  expect(await overlay(world, 'x', [candidate])).toBe('apply x, show x');
  return { world, candidate };
}

describe('stored settings', () => {
  it('are applied before they are shown, one state after the other', async () => {
    const [world, slow] = [new LiveWorld(), openPromise()];
    world.apply.mockReturnValueOnce(slow.promise);
    expect([await store(world, 2, 'b'), await store(world, 3, 'c'), world.text]).toEqual(['apply b', '', 'a']);
    slow.resolve();
    await world.value.idle;
    expect(world.text).toBe('c');
    expect([await world.seen(), world.standing]).toEqual(['show b, accept 2, apply c, show c, accept 3', [3, 3, null]]);
  });

  it.each([
    [true, true, 'apply a, show a, accept 2'],
    [true, false, ''],
    [false, false, 'apply a, show a, accept 2'],
  ])(
    'that equal those of the cluster (%s) are used anew only after a write (%s)',
    async (isFromCluster, isWrite, seen) => {
      const world = new LiveWorld(isFromCluster);
      const { value } = world.value.current;
      expect([await store(world, 2, 'a', isWrite), world.standing]).toEqual([seen, [2, 2, null]]);
      expect([world.value.current.revision, world.value.current.value === value]).toEqual([2, seen === '']);
      expect(world.validate).toHaveBeenCalledTimes(seen === '' ? 0 : 1);
    },
  );

  it('that differ are used although no write was seen', async () => {
    expect(await store(new LiveWorld(), 2, 'b', false)).toBe('apply b, show b, accept 2');
  });

  it.each([
    ['bad', 'failed', 'bad is invalid'],
    ['b', 'apply b, failed, apply a', 'apply failed: b is broken'],
  ])(
    'that fail (%s) leave the last valid value, and a write gets them another try at once',
    async (text, seen, reason) => {
      const world = new LiveWorld();
      world.broken.add('b');
      expect([await store(world, 2, text), world.text, world.standing]).toEqual([seen, 'a', [2, 1, reason]]);
      expect([await store(world, 3, text, false), world.standing]).toEqual(['', [3, 1, reason]]);
      expect(await store(world, 4, text)).toBe(seen);
      expect([await store(world, 5, 'c'), world.standing]).toEqual(['apply c, show c, accept 5', [5, 5, null]]);
    },
  );

  it('that apply has failed for are tried again, with a backoff and without end', async () => {
    const world = new LiveWorld();
    world.broken.add('b');
    await store(world, 2, 'b');
    for (const ms of [1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000])
      expect([await world.seen(ms - 1), await world.seen(1)]).toEqual(['', 'apply b, apply a']);
    world.broken.clear();
    expect([await world.seen(30_000), world.standing]).toEqual(['apply b, show b, accept 2', [2, 2, null]]);
    expect(world.clock.armedTimerCount).toBe(0);
  });

  it('are tried again after apply has hung', async () => {
    const world = new LiveWorld();
    world.apply.mockReturnValueOnce(openPromise().promise);
    await store(world, 2, 'b');
    expect(await world.seen(DEFAULT_HOOK_TIMEOUT_MS + 1_000)).toBe('failed, apply a, apply b, show b, accept 2');
  });

  it('end as the newest valid ones once apply works, whatever has failed before', async () => {
    const step = fc.record({
      text: fc.constantFrom('a', 'b', 'c', 'bad'),
      broken: fc.subarray(['a', 'b', 'c']),
      isWrite: fc.boolean(),
      waitMs: fc.constantFrom(0, 1_000, 40_000),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 5 }), async (steps) => {
        const world = new LiveWorld();
        for (const [index, { text, broken, isWrite, waitMs }] of steps.entries()) {
          for (const each of broken) world.broken.add(each);
          await store(world, index + 2, text, isWrite);
          await world.seen(waitMs);
          world.broken.clear();
        }
        const [newest, shown] = [steps.at(-1)?.text, world.text];
        await world.seen(30_000);
        expect(world.text).toBe(newest === 'bad' ? shown : newest);
        expect(world.apply.mock.lastCall?.[0].text ?? 'a').toBe(world.text);
        expect([world.standing[2] === null, world.clock.armedTimerCount]).toEqual([newest !== 'bad', 0]);
      }),
      { numRuns: 200 },
    );
  });

  it('may take longer to validate than a hook may', async () => {
    const [world, slow] = [new LiveWorld(), openPromise<Settings>()];
    world.validate.mockReturnValueOnce(slow.promise);
    await store(world, 2, 'b');
    await world.seen(DEFAULT_HOOK_TIMEOUT_MS);
    slow.resolve({ text: 'b' });
    expect(await world.seen()).toBe('apply b, show b, accept 2');
  });
});

describe('a retry of apply', () => {
  async function failed() {
    const world = new LiveWorld();
    world.broken.add('b').add('c');
    await store(world, 2, 'b');
    return world;
  }

  it.each([
    ['settings that are in use', async () => new LiveWorld(), 'a', 0],
    ['settings that wait for one', failed, 'b', 1],
  ])('is not added by another read of %s', async (_, start, text, count) => {
    const world = await start();
    await store(world, 3, text, false);
    expect(world.clock.armedTimerCount).toBe(count);
  });

  it('begins with the shortest pause for new settings', async () => {
    const world = await failed();
    await world.seen(7_000);
    await store(world, 3, 'c');
    expect(await world.seen(1_000)).toBe('apply c, apply a');
  });

  it('that waits for its turn is dropped for new settings', async () => {
    const [world, slow, candidate] = [await failed(), openPromise<Settings>(), canaryCandidate('x')];
    world.validate.mockReturnValueOnce(slow.promise);
    await overlay(world, 'bx', [candidate], stateOf(2, 'b'));
    await store(world, 3, 'c');
    await world.seen(1_000);
    candidate.isActive = false;
    slow.resolve({ text: 'bx' });
    expect(await world.seen()).toBe('apply c, failed, apply a');
  });

  it('does not replace a candidate', async () => {
    const world = await failed();
    await overlay(world, 'bx', [canaryCandidate('x')], stateOf(2, 'b'));
    expect([world.clock.armedTimerCount, world.text]).toEqual([0, 'bx']);
  });

  it('is not made for settings that invalid ones have replaced', async () => {
    const { world, candidate } = await canary();
    await overlay(world, 'bx', [candidate], stateOf(2, 'b'));
    world.broken.add('b');
    await store(world, 3, 'bad');
    expect([world.text, world.clock.armedTimerCount]).toEqual(['a', 0]);
  });

  it('makes the change that a write of equal settings would have made', async () => {
    const world = new LiveWorld();
    world.apply.mockRejectedValueOnce(new Error('busy'));
    await store(world, 2, 'a');
    expect(await world.seen(1_000)).toBe('apply a, show a, accept 2');
  });

  it('makes no change if the validator now rejects the settings', async () => {
    const world = await failed();
    world.validate.mockRejectedValueOnce(new Error('no longer valid'));
    expect(await world.seen(1_000)).toBe('failed');
  });
});

describe('the last valid value', () => {
  async function faulty() {
    const world = new LiveWorld();
    world.broken.add('a').add('b');
    expect(await store(world, 2, 'b')).toBe('apply b, failed, apply a, failed');
    expect(world.standing).toEqual([2, undefined, expect.stringContaining('applied again: apply failed: a is broken')]);
    return world;
  }

  it('counts as in effect when a retry applies it', async () => {
    const world = await faulty();
    expect(await world.seen(1_000)).toBe('apply b, apply a');
    world.broken.delete('a');
    expect([await world.seen(2_000), world.standing]).toEqual([
      'apply b, apply a',
      [2, 1, 'apply failed: b is broken'],
    ]);
  });

  it('is applied again when other settings are rejected, which keep their own reason', async () => {
    const world = await faulty();
    expect(await store(world, 3, 'bad')).toBe('failed, apply a, failed, apply a');
    world.broken.clear();
    expect([await world.seen(1_000), world.standing]).toEqual(['apply a', [3, 1, 'bad is invalid']]);
    expect(world.validate.mock.calls.map(([{ text }]) => text)).toEqual(['b', 'bad']);
  });

  it.each(['a new value', 'a close'])('is no longer tried after %s', async (end) => {
    const world = await faulty();
    await (end === 'a close' ? world.value.close() : store(world, 3, 'c'));
    expect([world.clock.armedTimerCount, await world.seen(600_000)]).toEqual([0, '']);
  });

  it.each([
    ['b', 'apply a'],
    ['a', ''],
  ])('is restored if a call of apply for %s ends after its time limit', async (text, seen) => {
    const [world, slow] = [new LiveWorld(), openPromise()];
    world.apply.mockReturnValueOnce(slow.promise);
    await store(world, 2, text);
    expect(await world.seen(DEFAULT_HOOK_TIMEOUT_MS)).toBe('failed, apply a');
    slow.resolve();
    expect(await world.seen()).toBe(seen);
  });
});

describe('a candidate', () => {
  it.each([
    ['an abort', 'a', 'apply a, show a'],
    ['its promotion', 'x', 'accept 2'],
    ['an invalid write', 'bad', 'failed, apply a, show a'],
    ['a write that cannot be applied', 'b', 'apply b, failed, show a, apply a'],
  ])('gives way to valid stored settings after %s', async (_, text, seen) => {
    const { world } = await canary();
    const { value } = world.value.current;
    expect(world.standing).toEqual([1, 1, null]);
    world.broken.add('b');
    expect([await store(world, 2, text, false), world.value.current.candidates]).toEqual([seen, []]);
    expect(world.value.current.value === value).toBe(text === 'x');
  });

  it('is left at an abort although the stored settings cannot be applied, which are not rejected for that', async () => {
    const { world } = await canary();
    world.apply.mockRejectedValueOnce(new Error('busy'));
    expect([await store(world, 2, 'a', false), world.standing]).toEqual([
      'apply a, failed, show a, apply a',
      [2, 2, null],
    ]);
  });

  it('gives way to the stored settings that were validated while it was in use', async () => {
    const { world, candidate } = await canary();
    expect([await overlay(world, 'bx', [candidate], stateOf(2, 'b')), world.standing]).toEqual([
      'apply bx, show bx',
      [2, 2, null],
    ]);
    expect(await overlay(world, 'bx', [candidate], stateOf(2, 'b'))).toBe('');
    expect(world.validate.mock.calls.map(([{ text }]) => text)).toEqual(['x', 'b', 'bx', 'bx']);
    expect(await store(world, 3, 'bad', false)).toBe('failed, apply b, show b, accept 2');
  });

  it('does not outlast its roll-out because the validator of the stored settings hangs', async () => {
    const { world } = await canary();
    world.validate.mockReturnValueOnce(openPromise<Settings>().promise);
    await store(world, 2, 'b');
    expect(await world.seen(DEFAULT_HOOK_TIMEOUT_MS)).toBe('failed, apply a, show a');
  });

  it('that is in effect clears the same settings, which apply had refused', async () => {
    const world = new LiveWorld();
    world.apply.mockRejectedValueOnce(new Error('busy'));
    await store(world, 2, 'x');
    await overlay(world, 'x', [canaryCandidate('x')], stateOf(2, 'x'));
    expect([await store(world, 3, 'x', false), world.standing]).toEqual(['accept 3', [3, 3, null]]);
  });

  it.each([
    ['bad', 'rejected', 'candidate failed'],
    ['y', 'applyFailed', 'apply y, candidate failed, apply x'],
  ])('that fails (%s) is reported as %s, and not the one that is in use', async (text, verdict, seen) => {
    const { world, candidate } = await canary();
    const [added, count] = [canaryCandidate('y'), world.standings.length];
    world.broken.add('y');
    expect([await overlay(world, text, [added, candidate]), world.text]).toEqual([seen, 'x']);
    expect([added.fail.mock.calls, candidate.isActive]).toEqual([[[verdict, expect.stringContaining(text)]], true]);
    expect(world.standings).toHaveLength(count);
  });

  it('that is the newest of those in use is blamed if they fail on new settings, and is not applied again', async () => {
    const [world, candidates] = [new LiveWorld(), ['x', 'y', 'z'].map(canaryCandidate)];
    await overlay(world, 'xyz', candidates);
    world.broken.add('bxyz');
    expect(await overlay(world, 'bxyz', candidates, stateOf(2, 'b'))).toBe('apply bxyz, candidate failed');
    expect(candidates.map(({ isActive }) => isActive)).toEqual([true, true, false]);
  });

  it('fails if it cannot be applied again after another', async () => {
    const { world, candidate } = await canary();
    world.broken.add('x').add('xy');
    await overlay(world, 'xy', [candidate, canaryCandidate('y')]);
    expect(candidate.fail.mock.calls).toEqual([['applyFailed', 'apply failed: x is broken']]);
  });

  it.each([
    ['its turn', 0, ''],
    ['validate', 1, ''],
    ['apply', 1, 'apply x'],
  ] as const)('that ends before or during %s is never shown', async (step, validations, seen) => {
    const [world, candidate] = [new LiveWorld(), canaryCandidate('x')];
    const end = async (settings?: Settings) => Object(((candidate.isActive = false), settings));
    await (step === 'its turn'
      ? end()
      : world[step].mockImplementationOnce(step === 'apply' ? () => end().then(() => undefined) : end));
    expect([await overlay(world, 'x', [canaryCandidate('y'), candidate]), world.text]).toEqual([seen, 'a']);
    expect([world.validate.mock.calls.length, world.standings]).toEqual([validations, []]);
    expect(await store(world, 1, 'a', false)).toBe(seen && 'apply a');
  });
});

describe('settings that a recreated cluster lacks', () => {
  const recreated = () => new LiveWorld(true, new LostSettings({ epoch: 1, id: 'new', isRolledBack: false }, ['app']));
  const only = (revision: number, ...keys: string[]) => ({
    revision,
    historyEpoch: 1,
    settings: keys.map((key) => ({ key, value: 'new', namespace: 'app' })),
  });
  const offer = (world: LiveWorld, state: ReturnType<typeof only>) =>
    world.value.offerStored(state, true).then(() => world.seen());

  it('stay in use, are reported once, and keep the instance from counting as current until they are stored', async () => {
    const world = recreated();
    expect(await offer(world, only(2, 'other'))).toBe('apply a, show a, accept 2, failed');
    expect(world.standing).toEqual([2, undefined, expect.stringContaining('lacks app/text')]);
    expect(await offer(world, only(3, 'other'))).toBe('apply a, show a, accept 3');
    expect([await offer(world, only(4, 'text')), world.standing]).toEqual([
      'apply new, show new, accept 4',
      [4, 4, null],
    ]);
  });

  it('are not taken for deleted if it has none at all', async () => {
    const world = recreated();
    expect([await offer(world, only(2)), world.text]).toEqual(['failed', 'a']);
  });

  it('stay in use under a candidate', async () => {
    const world = recreated();
    await world.value.offerOverlay(only(2, 'other'), { state: only(2, 'x'), candidates: [canaryCandidate('x')] });
    expect(world.value.current.value).toEqual({ text: 'a', x: 'new' });
  });
});

describe('a close', () => {
  it('takes the candidate back at once, and no hook is called afterwards', async () => {
    const { world } = await canary();
    world.value.close();
    expect([world.text, await store(world, 2, 'b'), world.validate.mock.calls.length]).toEqual(['a', '', 1]);
  });

  it.each([
    ['validate', 'resolves', ''],
    ['apply', 'resolves', 'apply b'],
    ['apply', 'rejects', 'apply b, failed'],
  ] as const)('during a call of %s that %s keeps the value', async (hook, end, seen) => {
    const [world, slow] = [new LiveWorld(), openPromise<never>()];
    world[hook].mockReturnValueOnce(slow.promise);
    void world.value.offerStored(stateOf(2, 'b'), true);
    await world.clock.advance(0);
    world.value.close();
    if (end === 'rejects') slow.reject(new Error('closed'));
    else slow.resolve((hook === 'validate' ? { text: 'b' } : undefined) as never);
    expect([await world.seen(), world.text, world.standings]).toEqual([seen, 'a', []]);
  });

  it('during a repeat of apply leaves no timer', async () => {
    const world = new LiveWorld();
    world.apply.mockRejectedValueOnce(new Error('busy')).mockImplementationOnce(async () => {
      world.value.close();
      throw new Error('closed');
    });
    expect([await store(world, 2, 'b'), world.clock.armedTimerCount]).toEqual(['apply b, failed, apply a, failed', 0]);
  });
});
