import { createTestCluster } from '@latchkey/testing';
import { expect, it, vi } from 'vitest';

it('warns when locks() leaves locks out', async () => {
  await using cluster = await createTestCluster({ nodes: 1 });
  const client = await cluster.connect();
  const owner = 'x'.repeat(1_000);
  await Promise.all(Array.from({ length: 3_200 }, (_, index) => client.lock(`q/${index}`).acquire({ owner })));
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  expect(await client.locks('q/319')).toHaveLength(11);
  expect(warn).not.toHaveBeenCalled();
  expect((await client.locks('q/')).length).toBeLessThan(3_200);
  expect(JSON.stringify(warn.mock.calls)).toContain('LATCHKEY_LIST_TRUNCATED');
});
