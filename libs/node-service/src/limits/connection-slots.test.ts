import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ConnectionSlots } from './connection-slots.js';
import { DEFAULT_IDENTITY_LIMITS } from '../options/limit-options.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function setUp(isEnabled = true) {
  const valid = new Set(['a', 'b']);
  const changed = vi.fn();
  const access: ConstructorParameters<typeof ConnectionSlots>[0] & { isEnabled: boolean } = {
    isEnabled,
    identityOf: ({ credential }) => (valid.has(credential) ? credential : null),
    onChange: (listener) => changed.mockImplementation(listener),
  };
  const slots = new ConnectionSlots(
    access,
    {
      nowMs: () => Date.now(),
      setTimer: (delayMs, callback) => {
        const timer = setTimeout(callback, delayMs);
        return { cancel: () => clearTimeout(timer) };
      },
    },
    { ...DEFAULT_IDENTITY_LIMITS, connections: 2, requestRate: 5, unauthenticatedConnections: 3 },
  );
  const closed: number[] = [];
  let count = 0;
  const open = (credential = '') => {
    const number = (count += 1);
    const slot = slots.open(() => closed.push(number));
    slot.identify({ credential });
    return slot;
  };
  return { open, closed, valid, changed, access };
}

describe('connection slots', () => {
  it('share one rate per identity, which refills and spares essential requests', () => {
    const { open } = setUp();
    const [first, second, neighbour] = [open('a'), open('a'), open('b')];
    for (let index = 0; index < 5; index += 1) expect(first.admit(false)).toBeNull();
    expect(second.admit(false)?.details).toEqual({ limit: 'requestRate', max: 5, retryAfterMs: 200 });
    expect([second.admit(true), neighbour.admit(false)]).toEqual([null, null]);
    vi.advanceTimersByTime(200);
    expect([first.admit(false), first.admit(false)?.code]).toEqual([null, 'TOO_MANY']);
  });

  it('serve only essential requests beyond the limit, until a slot is free', () => {
    const { open } = setUp();
    const [first, , third] = [open('a'), open('a'), open('a')];
    expect([third.admit(false)?.details['limit'], third.admit(true)]).toEqual(['connections', null]);
    first.release();
    expect([third.admit(false), third.isProvisional]).toEqual([null, false]);
  });

  it('close an idle connection of a full reserve before one that renews', () => {
    const { open, closed } = setUp();
    Array.from({ length: 2 + 16 }, () => open('a'))[2]?.admit(true);
    open('a');
    expect(closed).toEqual([4]);
  });

  it('cap unauthenticated connections and time them out, however often they try', () => {
    const { open, closed } = setUp();
    const slots = [open('a'), open(), open(), open(), open()];
    vi.advanceTimersByTime(9_999);
    slots[4]?.identify({ credential: 'wrong' });
    expect(closed).toEqual([2]);
    vi.advanceTimersByTime(1);
    expect(closed).toEqual([2, 3, 4, 5]);
  });

  it('give open connections their full time when authentication is enabled, because one awaits the first token', () => {
    const { open, closed, access, changed } = setUp(false);
    for (let index = 0; index < 5; index += 1) open();
    access.isEnabled = true;
    changed();
    for (let index = 0; index < 4; index += 1) open();
    expect(closed).toEqual([6]);
    vi.advanceTimersByTime(10_000);
    expect(closed).toHaveLength(9);
  });

  it('limit nothing until authentication is enabled, and follow revocations', () => {
    const { open, closed, access, changed, valid } = setUp(false);
    const slots = [open(), open('a'), open('b')];
    for (let index = 0; index < 20; index += 1) expect(slots[1]?.admit(false)).toBeNull();
    expect(vi.getTimerCount()).toBe(0);
    access.isEnabled = true;
    changed();
    valid.delete('b');
    changed();
    vi.runAllTimers();
    expect(closed).toEqual([1, 3]);
  });
});
