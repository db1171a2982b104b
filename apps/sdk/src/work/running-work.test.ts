import { describe, expect, it } from 'vitest';
import { track } from '../test-support/client-world.js';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import { RunningWork } from './running-work.js';
import { StartedWork } from './started-work.js';

const forEver = () => new Promise(() => undefined);

describe('running work', () => {
  it('passes on the outcome of a promise, and lists it until then', async () => {
    const running = new RunningWork();
    const outcomes = [running.track('a', Promise.resolve(1)), running.track('b', Promise.reject('failed'))];
    expect(running.labels).toEqual(['a', 'b']);
    expect(await Promise.allSettled(outcomes)).toMatchObject([{ value: 1 }, { reason: 'failed' }]);
    expect(running.labels).toEqual([]);
  });

  it('is what it tracks and what it chooses, but not what another tracks', () => {
    const register = new StartedWork();
    const [choosing, plain] = [new RunningWork(register, ({ name }) => name !== 'left'), new RunningWork(register)];
    for (const name of ['chosen', 'chosen', 'left']) register.add({ name });
    void choosing.track('own', forEver());
    void plain.track('other', forEver());
    expect([choosing.labels, plain.labels]).toEqual([['chosen', 'own'], ['other']]);
  });

  it('has settled when the work of that moment has ended', async () => {
    const running = new RunningWork(new StartedWork(), () => true);
    const work = running.register.add({ name: 'first' });
    const settled = track(running.settled());
    void running.track('later', forEver());
    await microtasksDone();
    expect(settled.state).toBe('pending');
    work.end();
    await microtasksDone();
    expect(settled.state).toBe('resolved');
  });

  it('forgets only the work that runs when it is abandoned', () => {
    const running = new RunningWork();
    void running.track('abandoned', forEver());
    running.abandon();
    void running.track('later', forEver());
    expect(running.labels).toEqual(['later']);
  });
});
