import { describe, expect, it } from 'vitest';
import type { ConnectionListener } from '../ports/connector.js';
import { SuspendableClock } from '../test-support/lease-world.js';
import { LateResponses } from './late-responses.js';

const LISTEN_MS = 400;

function start() {
  const clock = new SuspendableClock();
  const late = new LateResponses(clock);
  const leave = (listenMs = LISTEN_MS, expectsMore = (frame: readonly unknown[]) => frame.length === 0) => {
    const left = {
      isOpen: true,
      listener: null as ConnectionListener | null,
      close: () => (left.isOpen = false),
      handTo: (listener: ConnectionListener) => (left.listener = listener),
    };
    late.listen(Object(left), listenMs, expectsMore);
    return left;
  };
  return { clock, late, leave };
}

describe('a connection that was left', () => {
  it('stays open for the time of listening', async () => {
    const { clock, leave } = start();
    const left = leave();
    await clock.advance(LISTEN_MS - 1);
    expect(left.isOpen).toBe(true);
    await clock.advance(1);
    expect(left.isOpen).toBe(false);
  });

  it.each(['its last response', 'its end', 'a stop'])('is closed and forgotten after %s', (event) => {
    const { clock, late, leave } = start();
    const left = leave();
    left.listener?.responses([]);
    expect(left.isOpen).toBe(true);
    if (event === 'its last response') left.listener?.responses([[1, 1, {}]]);
    else if (event === 'its end') left.listener?.closed({ message: 'reset', error: null });
    else late.stop();
    expect([left.isOpen, clock.armedTimerCount, leave().isOpen]).toEqual([false, 0, true]);
  });

  it('may be stopped by the handler of its last response', () => {
    const { late, leave } = start();
    const left = leave(LISTEN_MS, () => (late.stop(), false));
    left.listener?.responses([]);
    expect(left.isOpen).toBe(false);
  });

  it('is closed at once within a quarter of that time after the last one that was kept', async () => {
    const { clock, leave } = start();
    await clock.advance(1_000);
    leave();
    await clock.advance(LISTEN_MS / 4 - 1);
    expect(leave().isOpen).toBe(false);
    await clock.advance(1);
    expect(leave().isOpen).toBe(true);
  });

  it('is closed at once while four others are kept', () => {
    const { clock, leave } = start();
    const areKept = [40_000, 4_000, 400, 400, 400].map((listenMs) => {
      clock.freeze(listenMs / 4);
      return leave(listenMs).isOpen;
    });
    expect(areKept).toEqual([true, true, true, true, false]);
  });
});
