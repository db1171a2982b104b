import { once } from 'node:events';
import { Agent, createServer } from 'node:http';
import { connect as connectTcp } from 'node:net';
import { describe, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { leaseOf, queueLength } from '../../../../apps/server/src/test-support/http-call.js';
import { chances } from '../../../support/chances.js';
import { TcpProxy } from '../../../support/tcp-proxy.js';
import { Fronts, OWN_METRICS, type TestFront } from './fronts.js';
import { exchange, sendRaw } from './raw-http.js';

const SEED = 43;
const CHANGES = 150;
const WRITERS = 6;
/** For a test whose held requests could time out while others start their nodes on the same thread. */
const ALONE = { concurrent: false };
const VALUE = { value: 'x' };
const NOT_EXECUTED = { status: 503, body: { code: 'UNAVAILABLE', retry: 'safe' } };
const readiness = async ({ call }: TestFront): Promise<number> => (await call('GET', '/readyz')).status;

describe.concurrent('while the active process changes', () => {
  it(
    'executes no request twice, and none that it reports as not executed, whatever the fronts are told',
    ALONE,
    async (test) => {
      const fronts = new Fronts(test);
      const all = [await fronts.open(), await fronts.open(), await fronts.open()] as const;
      const executed: unknown[] = [];
      const server = createServer((request, response) => {
        executed.push(request.url);
        setImmediate(() => response.end());
      });
      test.onTestFinished(() => void server.close());
      const chance = chances(SEED);
      const any = (): TestFront => all[chance(all.length)] ?? all[0];
      const outcomes: { path: string; status: number | undefined }[] = [];
      const over = new AbortController();
      const writers = Array.from({ length: WRITERS }, async (_, writer) => {
        const agent = new Agent({ keepAlive: true });
        for (let count = 0; !over.signal.aborted; count += 1) {
          const path = `/${writer}/${count}`;
          const answer = await exchange(`${all[writer % all.length]?.url}${path}`, { method: 'POST', agent }).catch(
            () => null,
          );
          outcomes.push({ path, status: answer?.status });
        }
      });
      for (let count = 0; count < CHANGES; count += 1) {
        const { front, url } = any();
        const forward = (): void => front.forward(any().front.contact);
        [
          () => front.serve(server),
          () => front.serve(server),
          forward,
          forward,
          forward,
          () => front.hold(),
          () => front.refuse('no'),
        ][chance(7)]?.();
        for (let turns = chance(5); turns > 0; turns -= 1) await exchange(`${url}/healthz`);
      }
      over.abort();
      for (const { front } of all) front.serve(server);
      await Promise.all(writers);
      const times = (status: number): Set<number> =>
        new Set(
          outcomes
            .filter((each) => each.status === status)
            .map(({ path }) => executed.filter((url) => url === path).length),
        );
      test.expect([times(200), times(503)]).toEqual([new Set([1]), new Set([0])]);
      test.expect([...times(504)].filter((count) => count > 1)).toEqual([]);
    },
  );

  it('holds requests, stays ready, and keeps a connection working once it serves', ALONE, async (test) => {
    const { active, standby, node } = await new Fronts(test).pair();
    const agent = new Agent({ keepAlive: true });
    const put = (): Promise<unknown> =>
      exchange(`${standby.url}/v1/kv/a`, { method: 'PUT', agent }, JSON.stringify(VALUE));
    await put();
    standby.front.hold();
    test.expect(standby.front.isReady).toBe(true);
    const [held, connecting] = [put(), connect({ endpoints: [standby.url], requestTimeoutMs: 60_000 })];
    active.front.hold();
    const late = active.call('PUT', '/v1/kv/b', VALUE);
    await node.stop();
    await standby.serve();
    await active.follow(standby.front.contact);
    for (const answer of [await held, await put(), await put()])
      test.expect(answer).toMatchObject({ status: 200, isReused: true });
    test.expect(await late).toMatchObject({ status: 200 });
    await using client = await connecting;
    test.expect(await client.kv.get('a')).toMatchObject({ version: 3 });
  });

  it('drops a held request whose client has left', async (test) => {
    const { active, standby } = await new Fronts(test).pair();
    standby.front.hold();
    const request = 'PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 13\r\n\r\n{"value":"x"}';
    await once(connectTcp(standby.port, '127.0.0.1').end(request).resume(), 'close');
    await standby.follow(active.front.contact);
    test.expect(await standby.call('GET', '/v1/kv/a')).toMatchObject({ status: 404 });
  });

  it.for(['cut', 'blackhole', 'stop'] as const)('reports a sent request as unknown after a %s', async (fault, test) => {
    const fronts = new Fronts(test);
    const [active, standby] = [await fronts.open(), await fronts.open()];
    await active.serve();
    await using proxy = await TcpProxy.to(active.port);
    await standby.follow({ ...active.front.contact, addresses: [`127.0.0.1:${proxy.port}`] });
    await active.call('POST', '/v1/locks/a/acquire', { lease: await leaseOf(active.call) });
    const waiting = standby.call('POST', '/v1/locks/a/acquire', { lease: await leaseOf(active.call), waitMs: 600_000 });
    await queueLength(active.call, '/v1/locks/a', 1);
    if (fault === 'stop') await standby.front.close();
    else proxy[fault]();
    test.expect(await waiting).toMatchObject({ status: 504, body: { code: 'OUTCOME_UNKNOWN' } });
    proxy.pass();
    await test.expect.poll(() => standby.front.reachesTarget).toBe(fault !== 'stop');
  });

  it('ends a wait, and never loops, when two forward to each other', async (test) => {
    const { active, standby } = await new Fronts(test).pair();
    await active.follow(standby.front.contact);
    test.expect(await standby.call('PUT', '/v1/kv/a', VALUE)).toMatchObject(NOT_EXECUTED);
    test.expect([await readiness(active), await readiness(standby)]).toEqual([503, 503]);
  });

  it('times out a stalled request in either role', async (test) => {
    const { active, standby } = await new Fronts(test).pair();
    const stalled = [active, standby].flatMap(({ port }) =>
      ['GET / HT', 'PUT /v1/kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n{'].map((text) => sendRaw(port, text)),
    );
    for (const answer of await Promise.all(stalled))
      test.expect(answer.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 408']);
  });

  it('is ready only behind a process that is ready or loading', async (test) => {
    const fronts = new Fronts(test);
    const [active, standby] = [await fronts.open(), await fronts.open()];
    await standby.follow(active.front.contact);
    test.expect(await readiness(standby)).toBe(503);
    test.expect(await standby.call('GET', '/healthz')).toEqual({ status: 200, body: { status: 'ok' } });
    test.expect((await exchange(`${standby.url}/metrics`)).body).toBe(OWN_METRICS);
    active.front.hold();
    await test.expect.poll(() => readiness(standby)).toBe(200);
    active.front.serve((await active.serve()).server, () => false);
    await test.expect.poll(() => readiness(standby)).toBe(503);
  });

  it('gives only the status of a process that is cut off, until it resumes', async (test) => {
    const { active, standby, node } = await new Fronts(test).pair();
    const stream = await fetch(`${standby.url}/v1/watch?prefix=`);
    active.front.refuse('no database', node.server);
    await test.expect(stream.text()).rejects.toThrow('terminated');
    for (const { call } of [active, standby])
      test.expect(await call('GET', '/v1/status')).toMatchObject({ status: 200 });
    test.expect(await active.call('GET', '/v1/kv/a')).toMatchObject(NOT_EXECUTED);
    test
      .expect(await exchange(active.url, { headers: { connection: 'upgrade', upgrade: 'websocket' } }))
      .toMatchObject({ status: 503, body: test.expect.stringContaining('no database') });
    const held = standby.call('PUT', '/v1/kv/a', VALUE);
    test.expect(await readiness(active)).toBe(503);
    active.front.serve(node.server);
    test.expect(await held).toMatchObject({ status: 200 });
  });
});
