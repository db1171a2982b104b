import { connect } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { runCli } from '../../support/cli.js';

const TERMS = { ttlMs: 600_000 };

async function start(settings: Record<string, string> = {}) {
  const node = await startMemoryNode(settings);
  onTestFinished(() => node.stop());
  const token = settings['LATCHKEY_BOOTSTRAP_TOKEN'];
  const options = { endpoints: [node.url], ...(token !== undefined && { token }) };
  const client = await connect(options);
  onTestFinished(() => client.close());
  const setTtl = async (id: unknown, ttlMs: number): Promise<string> =>
    (await fetch(`${node.url}/v1/leases/${String(id)}/ttl`, { method: 'PUT', body: JSON.stringify({ ttlMs }) })).text();
  return { client, options, setTtl };
}

it('a timed hold is extended over HTTP, and listed and unlocked by the CLI', async () => {
  const { client, options, setTtl } = await start();
  const cli = async (words: string): Promise<string> => (await runCli(options.endpoints, words.split(' '))).stdout;
  const hold = await client.timedLock('cart', TERMS).acquire();
  await setTtl(hold.id, 1_200_000);
  await expect.poll(() => hold.remainingMs).toBeGreaterThan(TERMS.ttlMs);
  expect(await setTtl((await client.status()).session?.id, 100)).toContain('the session of an SDK client');
  expect(await cli('locks')).toMatch(new RegExp(`held \\(timed, .+ left of 20 min.*${hold.id}`));
  expect(await cli('unlock cart')).toContain('cart is free');
  await expect.poll(() => hold.signal.aborted).toBe(true);
  expect(await setTtl(hold.id, 1_000)).toContain('LEASE_NOT_FOUND');
});

it("holds beyond an identity's limit are refused, and another process can still connect to release one", async () => {
  const { client, options } = await start({
    LATCHKEY_BOOTSTRAP_TOKEN: 'the-bootstrap-token-of-this-cluster',
    LATCHKEY_IDENTITY_MAX_LEASES: '20',
  });
  await client.status();
  const calls = Array.from({ length: 30 }, (_, index) => client.timedLock(String(index), TERMS).acquire());
  await Promise.allSettled(calls);
  await expect(calls[29]).rejects.toMatchObject({
    code: 'TOO_MANY',
    message: expect.stringContaining('limit of 18 leases for timed locks'),
  });
  expect((await client.listLocks()).locks).toHaveLength(17);
  const other = await connect(options);
  await (await other.timedLock('0', TERMS).resume((await calls[0])?.id ?? ''))?.release();
  await other.close();
  await client.timedLock('29', TERMS).acquire();
});
