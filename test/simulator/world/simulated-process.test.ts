import { describe, expect, it } from 'vitest';
import { ClientMachine } from '../clients/client-machine.js';
import { EventQueue } from './event-queue.js';
import { SimulatedProcess } from './simulated-process.js';

describe('a simulated process', () => {
  function started() {
    const done: string[] = [];
    const process = new SimulatedProcess(
      (run) => run(),
      () => process.crash(),
    );
    const work = (name: string) => process.run(() => done.push(name));
    return { process, done, work };
  }

  it('takes what came while it was paused afterwards, in order', () => {
    const { process, done, work } = started();
    process.pause();
    work('a');
    work('b');
    expect(done).toEqual([]);
    process.resume();
    expect(done).toEqual(['a', 'b']);
  });

  it('can still cancel a timer that became due during a pause', () => {
    const queue = new EventQueue();
    const machine = new ClientMachine(queue, 1);
    const fired: string[] = [];
    machine.setTimer(1, () => cancelled.cancel());
    const cancelled = machine.setTimer(2, () => fired.push('cancelled'));
    machine.setTimer(3, () => fired.push('kept'));
    machine.process.pause();
    queue.schedule(4, () => machine.process.resume());
    while (queue.runNext(5));
    expect(fired).toEqual(['kept']);
  });

  it('does nothing after a crash, also not what had waited for the end of a pause', () => {
    const { process, done, work } = started();
    process.pause();
    work('a');
    process.crash();
    process.resume();
    work('b');
    expect(done).toEqual([]);
  });

  it('crashes at the call of a port that was chosen: that one and all later ones have no effect', () => {
    const { process } = started();
    process.crashAfterPortCalls(2);
    expect([process.portCalled(), process.portCalled(), process.portCalled()]).toEqual([true, false, false]);
  });
});
