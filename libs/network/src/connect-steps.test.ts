import { expect, it } from 'vitest';
import { ConnectSteps } from './connect-steps.js';

it('does not blame a step for the time in which the thread was blocked', () => {
  const steps = new ConnectSteps('https://busy.test');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  expect(steps.slowest).toMatchObject({ step: 'lookup', durationMs: 0 });
});
