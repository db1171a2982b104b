import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../support/launcher/free-ports.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { PooledApplication } from '../../support/pooled-application.js';
import { Pooler, type PgbouncerOptions } from '../../support/poolers.js';
import { queryOnce } from '../../support/postgres.js';
import { RecordedLoad } from '../../support/recorded-load.js';
import { PostgresServer } from '../../support/replicated-postgres.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { startBalancer } from './balancer.js';
import { PairProcess } from './pair.js';

const PARTITIONS = ['a', 'b', 'c'];

/** A service that holds a lock, works on partitions, and watches the checked writes. */
async function startService(url: string, sessionTtlMs: number) {
  const options = { endpoints: [url], sessionTtlMs, requestTimeoutMs: sessionTtlMs };
  const [client, rival] = [await connect(options), await connect(options)];
  onTestFinished(async () => void (await Promise.all([client.close(), rival.close()])));
  const held = await client.lock('held').acquire();
  const watch = client.kv.watch({ prefix: 'recorded/' });
  await watch.opened;
  const watched: number[] = [];
  const failures: unknown[] = [];
  (async () => {
    for await (const { revision } of watch) watched.push(revision);
  })().catch((error: unknown) => failures.push(error));
  const started: string[] = [];
  const saved = new Set<string>();
  await client.partitions('work', { names: PARTITIONS }).join(async ({ name, signal, save }) => {
    started.push(name);
    for (let page = 1; !signal.aborted; page += 1) {
      await save(page);
      saved.add(name);
      await sleep(200);
    }
  });
  const load = await RecordedLoad.start([url], { pauseMs: 50, sessionTtlMs });
  onTestFinished(() => load[Symbol.asyncDispose]());
  let lastToken = held.fencingToken;
  return {
    async survived(fault: string) {
      saved.clear();
      await load.more(10);
      await expect.poll(() => saved.size, { message: fault }).toBe(PARTITIONS.length);
      expect(held.signal.reason, fault).toBeUndefined();
      expect(await rival.lock('held').tryAcquire(), fault).toBeNull();
      expect(started.toSorted(), fault).toEqual(PARTITIONS);
      expect([...failures, ...load.failures, ...load.refusals], fault).toEqual([]);
      await using next = await rival.lock('counted').acquire();
      expect(next.fencingToken, fault).toBeGreaterThan(lastToken);
      lastToken = next.fencingToken;
    },
    async checkHistory() {
      await load.stop();
      expect(load.unknownCount).toBe(0);
      expect(await load.violations()).toEqual([]);
      const revisions = (await load.history()).map(({ revision }) => revision);
      await expect.poll(() => watched).toEqual(revisions);
      await Promise.all([client.close(), rival.close()]);
    },
  };
}

type Setup = { readonly ttlMs: number; readonly pooling?: PgbouncerOptions; readonly poolSize?: number };

export function testTakeovers(setups: readonly Setup[]): void {
  describe.for(setups)(
    'two processes on one Postgres, behind HAProxy, with %j',
    { tags: ['postgres', 'haproxy'] },
    ({ ttlMs, pooling, poolSize = 5 }) => {
      const tags = pooling === undefined ? [] : [pooling.program ?? 'pgbouncer'];

      it('keep locks, partitions, watches and writes through each fault', { tags }, async () => {
        await using primary = await PostgresServer.start();
        const database = await createManagedDatabase(primary.url);
        // A failover moves this link, which lies behind the pooler if there is one.
        const serverUrl = new URL(database.url);
        await using server = await TcpProxy.into(serverUrl);
        await using pooler = pooling && (await Pooler.pgbouncer(serverUrl.href, { ...pooling, poolSize }));
        const sharesSessions = pooler !== undefined && pooling?.mode !== 'session';
        await using application = sharesSessions ? new PooledApplication(pooler.url, poolSize, 50) : undefined;
        const ports = await freePorts(3);
        const balancer = await startBalancer(ports);
        const links = new Map<PairProcess, TcpProxy>();
        const running = () => [...links.keys()].filter(({ program }) => program.runs);
        const add = async () => {
          const port =
            ports.find((each) => running().every((other) => other.port !== each)) ??
            expect.unreachable('no port is free');
          const url = new URL(pooler?.url ?? serverUrl);
          const link = await TcpProxy.into(url);
          onTestFinished(() => link[Symbol.asyncDispose]());
          links.set(await PairProcess.start(url.href, { LATCHKEY_CLIENT_PORT: String(port) }), link);
          await balancer.uses(port);
        };
        const settled = async () => {
          await expect.poll(() => running().filter(({ isActive }) => isActive).length).toBe(1);
          for (const each of running()) await each.ready().then(() => balancer.uses(each.port));
          return running().find(({ isActive }) => isActive) ?? expect.unreachable('no process is active');
        };
        await add();
        await add();
        const service = await startService(balancer.url, ttlMs);
        await service.survived('the start');

        await (await settled()).program.stop('SIGKILL');
        await service.survived('SIGKILL');
        await add();

        for (const old of running()) {
          await add();
          expect(await old.program.stop()).toBe(0);
          await service.survived('a deploy');
        }

        const frozen = await settled();
        frozen.program.child.kill('SIGSTOP');
        await service.survived('SIGSTOP');
        frozen.program.child.kill('SIGCONT');
        const cut = await settled();
        expect(cut).not.toBe(frozen);
        await service.survived('SIGCONT');

        links.get(cut)?.blackhole();
        await service.survived('a cut link');
        await expect.poll(() => cut.statusOf('/readyz')).toBe(503);
        links.get(cut)?.pass();
        expect(await settled()).toBe(frozen);
        await service.survived('a repaired link');

        await primary.restart();
        await service.survived('a restart of the database');
        await settled();

        await using replica = await primary.replica();
        await primary.commitSynchronously();
        // The killed process cannot report what it has seen, so a promotion would end the locks while it is listed.
        await expect.poll(() => queryOnce(database.url, 'SELECT id FROM latchkey.process')).toHaveLength(2);
        await service.survived('a new replica');
        await primary.crash();
        server.moveTo(replica.port);
        await replica.promote();
        await service.survived('the promotion of a replica');
        await service.checkHistory();
        expect([...(application?.found ?? [])]).toEqual([]);
      });
    },
  );
}
