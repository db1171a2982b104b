// @module-tag postgres
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { queryOnce } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { WriteLoad } from '../../support/write-load.js';
import { expectRejoined, expectRejoining, metricsOf, untilVoterAgain } from './rejoin.js';

/** Shorter than the default of 30 s, which would only make the test slower. */
const VERIFY_INTERVAL_MS = 3_000;
/** See docs/reference/node-settings.md. */
const HISTORY_LOST_EXIT = 6;
const PATIENCE_MS = 120_000;
const WRITES = 200;

/** One bit of what was written is another one now, in a row in the middle: nobody reads it before the next start. */
const LOG_HARM = `
  UPDATE latchkey.log_batch SET bytes = set_byte(bytes, 0, get_byte(bytes, 0) # 1)
  WHERE first_index = (SELECT first_index FROM latchkey.log_batch ORDER BY first_index
                       OFFSET (SELECT count(*) / 2 FROM latchkey.log_batch) LIMIT 1)`;
const CHECKPOINT_HARM = `
  UPDATE latchkey.state_page SET row_values[1] = set_byte(row_values[1], 0, get_byte(row_values[1], 0) # 1)
  WHERE (generation, last_key) = (
    SELECT generation, last_key FROM latchkey.state_page JOIN latchkey.checkpoint USING (generation) ORDER BY last_key DESC LIMIT 1)`;

const HARMS = [
  ['log', LOG_HARM],
  ['checkpoint', CHECKPOINT_HARM],
] as const;

describe('a running node with a flipped bit in its database, FAILURE-MODES 29, 34,', () => {
  let cluster: ServerCluster;
  let client: Latchkey;

  /** The state as it was saved has all the writes of the test in it. */
  async function isSaved(id: string): Promise<void> {
    const { appliedIndex } = await cluster.status(id);
    // A backup saves a checkpoint now, instead of at the next interval.
    await (await fetch(`${cluster.url(id)}/v1/backup`)).arrayBuffer();
    await waitFor('a checkpoint', async () =>
      (await cluster.status(id)).checkpointIndex >= appliedIndex ? true : null,
    );
  }

  async function cleanScrubsUntilExit(id: string): Promise<number> {
    const counts: number[] = [];
    await waitFor(
      `${id} to exit`,
      async () => {
        const metrics = await metricsOf(cluster, id).catch(() => '');
        const [, count] = /^latchkey_store_verify_passes_total (\d+)/m.exec(metrics) ?? [];
        if (count !== undefined) counts.push(Number(count));
        return cluster.runningIds.includes(id) ? null : true;
      },
      PATIENCE_MS,
    );
    return (counts.at(-1) ?? 0) - (counts[0] ?? 0);
  }

  beforeAll(async () => {
    cluster = await ServerCluster.start({ settings: { LATCHKEY_VERIFY_INTERVAL_MS: String(VERIFY_INTERVAL_MS) } });
    client = await connect({ endpoints: cluster.endpoints, requestTimeoutMs: 20_000 });
  });
  afterAll(async () => {
    await client.close();
    await cluster[Symbol.asyncDispose]();
  });

  it.each(HARMS)(
    'in its %s, finds it by itself, begins anew, and is back with the right state; nothing is lost',
    async (what, harm) => {
      for (let count = 0; count < WRITES; count += 1) await client.kv.put(`${what}/${count}`, String(count));
      const harmed = await (what === 'log' ? cluster.leader() : cluster.follower());
      await isSaved(harmed);
      cluster.forgetOutput();
      const load = await WriteLoad.start(cluster.endpoints, { clientCount: 2, pauseMs: 20 });
      await queryOnce(cluster.databaseUrl(harmed), harm);
      // The scrub in flight may be past the damage. The next one must find it.
      expect(await cleanScrubsUntilExit(harmed)).toBeLessThanOrEqual(1);
      expect(await cluster.ended(harmed)).toBe(HISTORY_LOST_EXIT);
      expect(cluster.output(harmed)).toContain('database corruption detected');
      cluster.startNode(harmed);
      await expectRejoined({ cluster, client, load }, harmed, 'corrupt');
      for (let count = 0; count < WRITES; count += 1) {
        expect((await client.kv.get(`${what}/${count}`))?.text()).toBe(String(count));
      }
    },
  );

  it('says so in its status and its metrics, and is not ready, while the others have no majority to take its vote', async () => {
    const harmed = await cluster.follower();
    const [away = ''] = cluster.ids.filter((id) => id !== harmed);
    await client.kv.put('before', 'all');
    await isSaved(harmed);
    cluster.forgetOutput();
    await cluster.kill(away);
    await queryOnce(cluster.databaseUrl(harmed), LOG_HARM);
    expect(await cluster.ended(harmed)).toBe(HISTORY_LOST_EXIT);
    cluster.startNode(harmed);
    await expectRejoining(cluster, harmed, 'corrupt', 'its database is damaged or has lost data');
    cluster.startNode(away);
    await untilVoterAgain(cluster, harmed);
    expect((await client.kv.get('before'))?.text()).toBe('all');
  });

  it('looks through all of them again and again while nothing is wrong', async () => {
    await waitFor('looks without damage', async () => {
      const all = await Promise.all(cluster.ids.map((id) => metricsOf(cluster, id)));
      return all.every((metrics) => /^latchkey_store_verify_passes_total [1-9]/m.test(metrics)) ? true : null;
    });
    const all = await Promise.all(cluster.ids.map((id) => metricsOf(cluster, id)));
    for (const metrics of all) expect(metrics).toContain('latchkey_state_hash_mismatches_total 0');
  });
});
