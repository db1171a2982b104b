import { ClientWorld } from './client-world.js';

/** The lock that both clients want. */
export const LOCK = 'orders/42';

export async function twoClients() {
  const world = new ClientWorld();
  const a = await world.connect();
  const b = await world.connect();
  return { world, a: a.client, b: b.client, coreB: b.core, queue: () => world.cluster.store.queue('locks', LOCK) };
}
