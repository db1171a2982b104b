import type { Latchkey } from '@latchkey/sdk';
import { expect } from 'vitest';
import type { ServerCluster } from '../../support/server-cluster.js';
import type { WriteLoad } from '../../support/write-load.js';

const READERS = 64;

export const metricsOf = async (cluster: ServerCluster, id: string): Promise<string> =>
  (await fetch(`${cluster.url(id)}/metrics`)).text();

/** Waits until a node that has given up its store has been sent the state, and votes again. */
export async function untilVoterAgain(cluster: ServerCluster, id: string): Promise<void> {
  await expect.poll(() => cluster.output(id)).toContain('rejoin complete');
  const others = cluster.runningIds.filter((other) => other !== id);
  const members = async () => (await cluster.status(await cluster.leader(others))).members;
  await expect.poll(members).toContainEqual(expect.objectContaining({ id, role: 'voter' }));
  await expect.poll(() => cluster.status(id)).toMatchObject({ phase: 'running', rejoining: null });
}

/** For a node that cannot rejoin yet. `words` are those of `/readyz`. */
export async function expectRejoining(
  cluster: ServerCluster,
  id: string,
  reason: string,
  words: string,
): Promise<void> {
  await expect.poll(() => cluster.status(id)).toMatchObject({ phase: 'rejoining', rejoining: reason });
  const ready = await fetch(`${cluster.url(id)}/readyz`);
  expect([ready.status, await ready.text()]).toEqual([503, expect.stringContaining(words)]);
  expect(await metricsOf(cluster, id)).toContain(`latchkey_rejoining{reason="${reason}"} 1`);
}

/** Waits for the rejoin, stops the load, and checks that no write is lost and that the node's vote counts. */
export async function expectRejoined(
  { cluster, client, load }: { cluster: ServerCluster; client: Latchkey; load: WriteLoad },
  id: string,
  reason: string,
): Promise<void> {
  await untilVoterAgain(cluster, id);
  await load.stop();
  expect(await metricsOf(cluster, id)).toContain(`latchkey_rejoining{reason="${reason}"} 0`);
  expect(new Set((await cluster.settled()).map(({ stateHash }) => stateHash)).size).toBe(1);
  expect(load.acknowledged.size).toBeGreaterThan(0);
  const unread = load.acknowledged.entries();
  const read = async (): Promise<void> => {
    for (const [key, value] of unread) expect((await client.kv.get(key))?.text()).toBe(value);
  };
  await Promise.all(Array.from({ length: READERS }, read));
  const gone = cluster.ids.find((other) => other !== id) ?? '';
  await cluster.kill(gone);
  await cluster.leader();
  await client.kv.put('end', 'reached');
  cluster.startNode(gone);
  await cluster.leader();
}
