import { randomBytes } from 'node:crypto';
import { connect } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

const VALUE = randomBytes(512 * 1024);
const DEFAULT_QUOTA_BYTES = 256 * 1024 * 1024;
/** More than the cap holds. */
const MAX_PUTS = 3_000;
const PATIENT = { requestTimeoutMs: 60_000, sessionTtlMs: 120_000 };
const CAPPED = {
  MEMORY_CAP_MIB: '1024',
  NODE_OPTIONS: `--import=${new URL('../../support/memory-cap.mjs', import.meta.url).href}`,
};

describe('a node with 1 GiB of memory and default settings', () => {
  it('refuses writes at the quota, restarts when full, and recovers after a delete', { timeout: 600_000 }, async () => {
    await using cluster = await ServerCluster.start({ size: 1, settings: CAPPED });
    const metrics = async (): Promise<string> => (await fetch(`${cluster.url('n1')}/metrics`)).text();
    await using writer = await connect({ endpoints: cluster.endpoints, ...PATIENT });
    const lock = await writer.lock('job').acquire();
    const fill = async (): Promise<void> => {
      for (let count = 0; count < MAX_PUTS; count += 1) await writer.kv.put(`big/${count}`, VALUE);
    };
    await expect(fill()).rejects.toMatchObject({
      code: 'QUOTA_EXCEEDED',
      details: { quotaBytes: DEFAULT_QUOTA_BYTES },
    });
    expect(cluster.output('n1')).toContain('above 80% of the storage quota');
    expect(await metrics()).toMatch(/^latchkey_keys 513$/m);

    await cluster.kill('n1');
    cluster.startNode('n1');
    await cluster.leader();
    await using operator = await connect({ endpoints: cluster.endpoints, ...PATIENT });
    expect(await operator.kv.get('big/0')).not.toBeNull();
    await (await operator.lock('other').acquire()).release();
    expect((await runCli(cluster.endpoints, ['status'])).stderr).toContain('Quota exceeded');
    await lock.release();

    const { revision } = await operator.kv.delete({ prefix: 'big/' });
    await operator.kv.put('small', 'accepted');
    await operator.kv.compact(revision);
    await expect.poll(metrics).toMatch(/^latchkey_history_memory_bytes 0$/m);
  });
});
