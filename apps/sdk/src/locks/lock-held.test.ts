import { expect, it } from 'vitest';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

it.each([0, 100])('does not call a lock held that a lockAll only waits for (waitMs %i)', async (waitMs) => {
  const cluster = await startVirtualCluster();
  const [client, other] = [await cluster.connect(), await cluster.connect()];
  const held = await other.lock('a').acquire();
  const both = other.lockAll(['a', 'b']).run(() => undefined);
  await cluster.advanceTime(100);
  const handles = [client.lock('b'), client.lockAll(['b', 'c']), client.lockAll(['a', 'b'])];
  const errors = Promise.all(handles.map((handle) => handle.acquire({ waitMs }).catch(String)));
  await cluster.advanceTime(1_000);
  expect(await errors).toEqual(
    ['"b" is not held', '"c" is not held', 'is held by another client'].map((text) => expect.stringContaining(text)),
  );
  await held.release();
  await both;
});

it.each(['lock', 'timedLock'] as const)('keeps the holder of a %s out of the message', async (kind) => {
  const cluster = await startVirtualCluster();
  const [client, other] = [await cluster.connect(), await cluster.connect()];
  await (kind === 'lock' ? other.lock('a') : other.timedLock('a', { ttlMs: 60_000 })).acquire({ owner: 'cart 7' });
  const errors = Promise.all([0, 100].map((waitMs) => client.lock('a').acquire({ waitMs }).catch(Object)));
  await cluster.advanceTime(1_000);
  const message = `lock "a" is held by ${kind === 'lock' ? 'another client' : 'a timed hold'}`;
  expect(await errors).toMatchObject([
    { message, holder: { owner: 'cart 7' } },
    { message: `timed out waiting: ${message}`, holder: { owner: 'cart 7' } },
  ]);
});
