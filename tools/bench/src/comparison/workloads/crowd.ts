import type { Client } from '../../peers/system.js';

/** Few, because this process also renews the open sessions. If their renewals time out, it stalls reconnecting them all, and they expire. */
const OPENS_IN_FLIGHT = 4;

/** Opens many connections, a few at a time. */
export async function openMany<Opened>(count: number, open: (position: number) => Promise<Opened>): Promise<Opened[]> {
  const opened: Opened[] = [];
  let started = 0;
  const worker = async (): Promise<void> => {
    while (started < count) opened.push(await open(started++));
  };
  await Promise.all(Array.from({ length: OPENS_IN_FLIGHT }, worker));
  return opened;
}

export function closeAll(clients: readonly Pick<Client, 'close'>[]): Promise<unknown> {
  return Promise.allSettled(clients.map((client) => client.close()));
}
