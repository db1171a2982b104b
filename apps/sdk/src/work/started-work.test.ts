import { describe, expect, it, vi } from 'vitest';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import { StartedWork } from './started-work.js';

describe('the register of work', () => {
  it('lists what has not ended, oldest first', () => {
    const register = new StartedWork();
    const works = ['a', 'b', 'c', 'd'].map((name) => register.add({ name }));
    works[0]?.end();
    works[0]?.end();
    expect(register.all.map(({ facts }) => facts.name)).toEqual(['b', 'c', 'd']);
    expect(works.map((work) => register.has(work))).toEqual([false, true, true, true]);
  });

  it('takes no new work for overdue, so that a close waits for it', () => {
    expect(new StartedWork().add({ name: 'a' }).isOverdue).toBe(false);
  });

  it('tells every waiter when a piece of work ends, and later ones at once', async () => {
    const register = new StartedWork();
    const [work, unawaited] = [register.add({ name: 'a' }), register.add({ name: 'b' })];
    const ended = vi.fn<() => void>();
    void work.ended().then(ended);
    void work.ended().then(ended);
    await microtasksDone();
    expect(ended).not.toHaveBeenCalled();
    work.end();
    unawaited.end();
    void unawaited.ended().then(ended);
    await microtasksDone();
    expect(ended).toHaveBeenCalledTimes(3);
  });

  it('lets any number of jobs listen for the shutdown without a warning', () => {
    const { shutdown, ending } = new StartedWork();
    using emitWarning = vi.spyOn(process, 'emitWarning');
    for (const { signal } of [shutdown, ending])
      for (let count = 0; count < 20; count += 1) signal.addEventListener('abort', () => count);
    expect(emitWarning).not.toHaveBeenCalled();
  });
});
