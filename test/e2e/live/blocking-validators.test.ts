// Synchronous validators keep a process from answering. Only real time shows that.
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';

const OBJECT_COUNT = 20;
const CALL_MS = 100;
/** Far more than one call takes, and less than all of them. */
const HOOK_TIMEOUT_MS = 1_000;

it('refuses an invalid write although the validators of one process together take longer than a write waits', async () => {
  await using cluster = await ServerCluster.start({ size: 1 });
  await using client = await connect({ endpoints: [cluster.url(await cluster.leader())], requestTimeoutMs: 60_000 });
  const config = client.config('app');
  await config.set('limits/max', 1);
  let isSlow = false;
  for (let at = 1; at <= OBJECT_COUNT; at += 1) {
    const validate = (value: unknown) => {
      if (isSlow) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, CALL_MS);
      return at === OBJECT_COUNT && Object(value).max < 0 ? { issues: [{ message: 'negative' }] } : { value: {} };
    };
    await config.live('limits', { validate: { '~standard': { validate } }, hookTimeoutMs: HOOK_TIMEOUT_MS });
  }
  isSlow = true;

  await expect(config.set('limits/max', -1)).rejects.toThrow('negative');
  await config.set('limits/max', 2);
  // Now they also have the stored value to validate.
  await expect(config.set('limits/max', -2)).rejects.toThrow('negative');
  expect(await config.get('limits/max')).toMatchObject({ value: 2 });
});
