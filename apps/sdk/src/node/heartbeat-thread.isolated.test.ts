import { adoptAddresses } from '@latchkey/network';
import { expect, it, onTestFinished, vi } from 'vitest';
import { HeartbeatThread } from './heartbeat-thread.js';

/** Pings like the real thread, and reports the hosts that it is told of. */
const SCRIPT = `
  const { parentPort } = require('node:worker_threads');
  setInterval(() => parentPort.postMessage('ping'), 10);
  parentPort.on('message', ({ addresses }) => {
    if (addresses) parentPort.postMessage({ clientId: 1, goneLeaseId: [...addresses.keys()].join() });
  });`;

it('tells the thread of addresses that are found after it has started', async () => {
  const gone = vi.fn();
  const target = { endpoints: [], clientName: null, credentials: {} };
  const { close } = HeartbeatThread.join(SCRIPT, target, { gone, failed: (cause) => expect.fail(String(cause)) });
  onTestFinished(close);
  adoptAddresses(new Map([['late.test', [{ address: '127.0.0.2', family: 4 }]]]));
  await expect.poll(() => gone.mock.calls.map(([hosts]) => hosts)).toEqual(['', 'late.test']);
});
