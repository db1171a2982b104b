import { randomUUID } from 'node:crypto';
import type { ProcessEntry } from '@latchkey/replica';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createManagedDatabase } from '../../../../test/support/managed-postgres.js';
import { queryOnce } from '../../../../test/support/postgres.js';
import { SlowProxy } from '../../../../test/support/slow-proxy.js';
import { TcpProxy } from '../../../../test/support/tcp-proxy.js';
import { TrafficMeter } from '../../../../test/support/traffic-meter.js';
import { nodeId } from '@latchkey/raft';
import { createPostgresLogStore } from '../postgres-log-store.js';
import { PostgresRoster } from './postgres-roster.js';

const OWNERSHIP = { nodeId: nodeId('n1'), clusterId: 'latchkey' };

function join(url: string, name: string) {
  const roster = new PostgresRoster({ url, ...OWNERSHIP });
  onTestFinished(() => roster.close());
  const entry: ProcessEntry = {
    id: randomUUID(),
    name,
    contact: { addresses: [], publicKey: name },
    build: { version: '0.6.0', maxClusterVersion: 7 },
    state: 'standby',
    reachesActive: true,
  };
  return { roster, entry, id: entry.id, beat: () => roster.beat(entry) };
}

async function twoProcesses() {
  const { url } = await createManagedDatabase();
  const [a, b] = [join(url, 'a'), join(url, 'b')];
  await Promise.all([a.beat(), b.beat()]);
  return { url, a, b, heartbeatOfA: async () => (await b.beat()).processes.find(({ id }) => id === a.id)?.heartbeat };
}

describe('the roster on Postgres', { tags: ['postgres'] }, () => {
  it('advances a heartbeat without a write, and ends it with its id', async () => {
    const { url, a, heartbeatOfA } = await twoProcesses();
    const versions = () => queryOnce(url, 'SELECT xmin::text FROM latchkey.process ORDER BY id');
    const [first, written] = [await heartbeatOfA(), await versions()];
    expect(await heartbeatOfA()).toBe(first);
    await a.beat();
    expect([first, null]).not.toContain(await heartbeatOfA());
    expect(await versions()).toEqual(written);
    await a.roster.beat({ ...a.entry, id: randomUUID() });
    expect(await heartbeatOfA()).toBeNull();
  });

  it('reads only the heartbeats while nothing changes, and each change at once', async () => {
    const { url, a } = await twoProcesses();
    await using meter = await TrafficMeter.before(url);
    const c = join(meter.databaseUrl, 'c');
    await c.beat();
    expect((await meter.during(c.beat)).readBytes).toBeLessThan(100);
    for (const name of ['z\n"ü', 'a']) {
      await a.roster.beat({ ...a.entry, name });
      expect((await c.beat()).processes.map((each) => each.name)).toEqual([name, 'b', 'c'].toSorted());
    }
  });

  it.for([
    { owner: 'asks', asks: true, logins: 1 },
    { owner: 'does not ask', asks: false, logins: 0 },
  ])('has a standby try $logins logins if the owner $owner', async ({ asks, logins }) => {
    const { url } = await createManagedDatabase();
    await using meter = await TrafficMeter.before(url);
    const [a, b] = [join(url, 'a'), join(meter.databaseUrl, 'b')];
    const isStale = async () => {
      await b.roster.beat({ ...b.entry, hasReachedOwner: true });
      return (await a.roster.beat({ ...a.entry, hasReachedOwner: true, state: 'active' }, asks)).processes[1]
        ?.isLoginStale;
    };
    expect(await isStale()).toBe(false);
    await a.roster.claim(a.id, null);
    const now = performance.now.bind(performance);
    const later = vi.spyOn(performance, 'now').mockImplementation(() => now() + 10_000);
    onTestFinished(() => later.mockRestore());
    const traffic = await meter.during(async () => {
      expect(await isStale()).toBe(true);
      await expect.poll(isStale).toBe(logins === 0);
    });
    expect(traffic.logins).toBe(logins);
  });

  it("keeps autovacuum from analyzing the store's row", async () => {
    const { url } = await twoProcesses();
    const [store] = await queryOnce(url, `SELECT reloptions FROM pg_class WHERE oid = 'latchkey.store'::regclass`);
    expect(store?.['reloptions']).toContain('autovacuum_analyze_threshold=2147483647');
  });

  it('gives the store only to a claim that names its owner, and lets only that id load it', async () => {
    const { url, a, b } = await twoProcesses();
    await a.roster.claim(a.id, null);
    await b.roster.claim(b.id, null);
    await b.roster.claim(b.id, randomUUID());
    expect((await b.beat()).owner).toBe(a.id);
    await b.roster.claim(b.id, a.id);
    const late = createPostgresLogStore({ url, ...OWNERSHIP, claimedAs: a.id });
    onTestFinished(() => late.close());
    await expect(late.load()).rejects.toMatchObject({ code: 'fenced' });
    expect((await a.beat()).owner).toBe(b.id);
  });

  it('keeps its session while a load blocks the thread during a beat', async () => {
    const { a, heartbeatOfA } = await twoProcesses();
    const beat = a.roster.beat({ ...a.entry, state: 'loading' });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_100);
    await beat;
    expect(await heartbeatOfA()).toEqual(expect.any(String));
  });

  it('keeps a session that is slow, and gives up one that a new connection overtakes', async () => {
    const { url } = await createManagedDatabase();
    const [slowUrl, droppedUrl] = [new URL(url), new URL(`${url}?query_timeout=600000`)];
    await using slowProxy = await SlowProxy.into(slowUrl);
    await using droppingProxy = await TcpProxy.into(droppedUrl);
    const [slow, dropped] = [join(slowUrl.href, 'a'), join(droppedUrl.href, 'b')];
    await Promise.all([slow.beat(), dropped.beat()]);
    slowProxy.roundTripMs = 2_500;
    droppingProxy.silenceOpenConnections();
    await Promise.all([slow.beat(), expect(dropped.beat()).rejects.toThrow('does not answer')]);
    expect((await dropped.beat()).processes).toHaveLength(2);
  });

  it("keeps the owner's entry after its session has ended", async () => {
    const { a, b, heartbeatOfA } = await twoProcesses();
    await a.roster.claim(a.id, null);
    await a.roster.close();
    b.roster.forget([a.id]);
    await expect.poll(heartbeatOfA).toBeNull();
    await b.roster.claim(b.id, a.id);
    b.roster.forget([a.id]);
    expect(await heartbeatOfA()).toBeUndefined();
  });
});
