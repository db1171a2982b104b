import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Latchkey } from '@latchkey/sdk';
import { expect } from 'vitest';
import type { Variables } from '../../support/launcher/program.js';
import { fillStore, FREQUENT_CHECKPOINTS, narrowLink } from './long-load.js';
import { PairProcess } from './pair.js';

/** The default of a session. */
export const TTL_MS = 10_000;
export const RENEWING = /renewing leases while/;

/** Starts a pair whose standby cannot finish loading the store until its `link` is widened. */
export async function startFilled(databaseUrl: string, settings: Variables = {}) {
  const link = await narrowLink(databaseUrl);
  const active = await PairProcess.start(databaseUrl, { ...FREQUENT_CHECKPOINTS, ...settings });
  const standby = await PairProcess.start(link.url, settings);
  const token = settings['LATCHKEY_BOOTSTRAP_TOKEN'];
  const options = { endpoints: [active.url, standby.url], ...(token && { token }) };
  const filler = await connect(options);
  const saved = await filler.timedLock('saved', { ttlMs: 120_000 }).acquire();
  await fillStore(filler, databaseUrl);
  await filler.close();
  const expectKept = async (clients: readonly Latchkey[], fault: () => Promise<unknown>): Promise<void> => {
    const locks = await Promise.all(clients.map((client, at) => client.lock(`held/${at}`).acquire()));
    await fault();
    await standby.program.printed(RENEWING);
    await sleep(TTL_MS);
    expect(standby.isActive).toBe(false);
    link.widen();
    await standby.active();
    await using rival = await connect(options);
    for (const { name, signal } of locks)
      expect([signal.reason, await rival.lock(name).tryAcquire()]).toEqual([undefined, null]);
    await Promise.all(clients.map((client) => client.close()));
  };
  return { link, active, standby, options, saved, expectKept };
}
