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
