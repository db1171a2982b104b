import { once } from 'node:events';
import { get } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../../test/support/launcher/free-ports.js';
import { ConnectSteps } from './connect-steps.js';
import { pinLookup, sharedLookup } from './shared-lookup.js';

it('does not blame a step for the time in which the thread was blocked', () => {
  const steps = new ConnectSteps('https://busy.test');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  expect(steps.slowest).toMatchObject({ step: 'lookup', durationMs: 0 });
});

it('does not blame a look-up whose result was at hand', async () => {
  onTestFinished(pinLookup('known.test', { error: null, addresses: [{ address: '127.0.0.1', family: 4 }] }));
  const url = `http://known.test:${(await freePorts(1))[0]}`;
  // A request that begins in a microtask gets its socket only after all other microtasks.
  await Promise.resolve();
  const steps = new ConnectSteps(url);
  await once(steps.follow(get(url, { lookup: sharedLookup })), 'error');
  expect(steps.describe()).toMatch(/^waiting for the TCP connection/);
});
