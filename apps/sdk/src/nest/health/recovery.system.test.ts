import { describe, expect, it } from 'vitest';
import { eventually } from '../../../../../test/support/eventually.js';
import { Latchkey, type ConfigChange } from '../../index.js';
import { LatchkeyHealthIndicator, LatchkeyModule, LeaderOnly, LiveConfig, OnConfigChange } from '../index.js';
import {
  cluster,
  connectionLog,
  logged,
  startReplica,
  useAuthentication,
  useReplicas,
} from '../test-support/replicas.js';

useReplicas();

const GRANTS = [
  { permission: 'lock', resource: 'election', name: 'relay' },
  { permission: 'read', resource: 'config', name: '*' },
] as const;

class Worker {
  terms = 0;
  readonly changes: unknown[] = [];
  readonly layered: unknown[] = [];
  constructor(@LiveConfig('shop') readonly settings: LiveConfig<{ a?: number }>) {}
  @LeaderOnly('relay') async relay() {
    this.terms += 1;
  }
  @OnConfigChange('shop') changed({ value }: ConfigChange) {
    this.changes.push(value);
  }
  @OnConfigChange(['base', 'shop']) layersChanged({ value }: ConfigChange) {
    this.layered.push(value);
  }
}

async function start(token?: string) {
  const imports = [LatchkeyModule.forFeature([{ namespace: 'shop' }])];
  const app = await startReplica({ providers: [Worker], imports }, token === undefined ? {} : { token });
  const worker = app.get(Worker);
  await eventually(() => expect(worker.terms).toBe(1));
  const health = async (timeoutMs = 30_000) => {
    const { latchkey } = await app.get(LatchkeyHealthIndicator).pingCheck('latchkey', { timeoutMs });
    return latchkey?.status === 'down' ? latchkey.message : 'up';
  };
  return { worker, health, client: app.get(Latchkey), shop: (await cluster.connect()).config('shop') };
}

describe('recovery', () => {
  it('resumes everything after an expired token is replaced, with the changes that it missed', async () => {
    await useAuthentication();
    const { worker, health, client, shop } = await start(await cluster.createToken({ grants: GRANTS, ttlMs: 60_000 }));
    await cluster.advanceTime(75_000);
    for (const value of [1, 2]) await shop.set('a', value);
    expect(await health()).toContain('the token expired');

    await client.setToken(await cluster.createToken({ grants: GRANTS }));
    await eventually(() => expect(worker).toMatchObject({ terms: 2, changes: [1, 2], layered: [2] }));
    await eventually(async () => expect(await health()).toBe('up'));
    expect(worker.settings.value).toEqual({ a: 2 });
  });

  it('logs a withdrawn grant once, fails the health check, and resumes when it is back', async () => {
    await useAuthentication();
    const { worker, health, client, shop } = await start(await cluster.createToken({ grants: GRANTS }));
    await cluster.createToken({ grants: [] });
    await cluster.expireSession(client);
    await shop.set('a', 1);
    await eventually(async () =>
      expect((await health()).match(/is not working: PermissionDeniedError/g)).toHaveLength(4),
    );
    await new Promise((resolve) => setTimeout(resolve, 1_200));
    expect(logged).toHaveLength(4);

    await cluster.createToken({ grants: GRANTS });
    await eventually(() => expect(worker).toMatchObject({ terms: 2, changes: [1], layered: [1] }));
    await eventually(async () => expect(await health()).toBe('up'));
  });

  it('logs a disconnect, a lost session and a reconnect, and why the health check fails', async () => {
    const { client, health } = await start();
    connectionLog.length = 0;
    await cluster.partition(client);
    await cluster.advanceTime(11_000);
    expect(await health(20)).toBe('no node responded within 20 ms (see the log)');
    await cluster.heal();
    await cluster.advanceTime(5_000);
    expect(connectionLog.slice(0, 5)).toEqual([
      expect.stringMatching(/^disconnected from .*partitioned/),
      expect.stringMatching(/^cannot renew the session/),
      expect.stringMatching(/^lost the session/),
      expect.stringMatching(/^no node responds: .*the client is partitioned/),
      expect.stringMatching(/^connected to/),
    ]);
  });
});
