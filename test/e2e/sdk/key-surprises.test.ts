import { connect, operation, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

let cluster: ServerCluster;
let client: Latchkey;
beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 3, storage: 'memory' });
  client = await connect({ endpoints: cluster.endpoints });
});
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

it('kv.range gives every key of a range that fills several pages, up to its limit', async () => {
  const keys = Array.from({ length: 20 }, (_, index) => `large/${index + 10}`);
  for (const key of keys) await client.kv.put(key, 'v'.repeat(400_000));
  const read = async (options: object): Promise<unknown> => {
    const { entries, count, more } = await client.kv.range({ prefix: 'large/' }, options);
    return { keys: entries.map(({ key }) => key), count, more };
  };
  expect(await read({})).toEqual({ keys, count: 20, more: false });
  expect(await read({ limit: 17 })).toEqual({ keys: keys.slice(0, 17), count: 20, more: true });
  const { revision } = await client.kv.delete({ prefix: 'large/' });
  expect(await read({ revision: revision - 1, limit: 1_000 })).toEqual({ keys, count: 20, more: false });
});

it.each(['', 'conf', 'config', 'lock'])('no interface deletes the prefix "%s"', async (prefix) => {
  await client.config('shop').set('limit', 1);
  await using lock = await client.lock('held').acquire();
  const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('would also delete the') };
  await expect(client.kv.delete({ prefix })).rejects.toMatchObject(refusal);
  const nested = operation.txn({ compare: [], success: [operation.delete({ from: prefix, to: 'z' })], failure: [] });
  await expect(client.kv.txn().then(nested).commit()).rejects.toMatchObject(refusal);
  const body = JSON.stringify({ success: [{ op: 'delete', prefix }] });
  expect(await (await fetch(`${cluster.endpoints[0]}/v1/txn`, { method: 'POST', body })).json()).toMatchObject(refusal);
  const ended = await run(['kv', 'delete', prefix, '--prefix', '--endpoints', cluster.endpoints.join()]);
  expect(ended).toMatchObject({ code: 2, stderr: refusal.message });
  expect(await client.kv.get('config/shop/limit')).not.toBeNull();
  expect((await client.lock('held').inspect()).holders).toMatchObject([{ fencingToken: lock.fencingToken }]);
});

it("a watch sees its own client's next write, at the leader and at a follower", async () => {
  for (const endpoints of [...cluster.endpoints.map((each) => [each]), cluster.endpoints]) {
    await using writer = await connect({ endpoints });
    for (let round = 0; round < 10; round += 1) {
      await using keys = writer.kv.watch('own');
      const { revision } = await writer.kv.put('own', 'first');
      await writer.kv.put('own', 'second');
      expect((await keys.next()).value).toMatchObject({ revision });
      await using settings = writer.config('own').watch();
      await writer.config('own').set('value', 1);
      await writer.config('own').set('value', 2);
      expect((await settings.next()).value).toMatchObject({ value: 1 });
    }
  }
});

it('a watch opens although more writes wait behind it than a client sends at once', async () => {
  await using writer = await connect({ endpoints: cluster.endpoints, waitForCluster: false });
  await using events = writer.kv.watch({ prefix: 'many/' });
  const [first] = await Promise.all(Array.from({ length: 2_500 }, (_, index) => writer.kv.put(`many/${index}`, '')));
  expect((await events.next()).value).toMatchObject({ revision: first?.revision });
});

it('the SDK and the CLI refuse endpoints of two clusters', async () => {
  await using other = await ServerCluster.start({ size: 1, storage: 'memory' });
  const endpoints = [...cluster.endpoints, ...other.endpoints];
  const lock = async (): Promise<void> => {
    await using mixed = await connect({ endpoints });
    await mixed.lock('a').acquire();
  };
  // On a busy machine, an endpoint may respond too late for one attempt.
  await expect.poll(() => lock().catch(String)).toContain('different clusters');
  for (const words of ['kv put a b', 'lease grant 5s'])
    await expect
      .poll(() => run([...words.split(' '), '--endpoints', endpoints.join()]))
      .toMatchObject({ code: 2, stderr: expect.stringContaining('different clusters') });
});
