import { describe, expect, it } from 'vitest';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { TUNNEL_TIMEOUT_MS } from '../../../../apps/server/src/standby/front/limits.js';
import { SlowProxy } from '../../../support/slow-proxy.js';
import { Fronts } from './fronts.js';
import { exchange } from './raw-http.js';

describe.concurrent('a front on a slow network', () => {
  it('opens a link whose steps together take longer than the limit of one', { concurrent: false }, async (test) => {
    const { active, standby } = await new Fronts(test).pair();
    const url = new URL(active.url);
    await using proxy = await SlowProxy.into(url);
    proxy.roundTripMs = 0.55 * TUNNEL_TIMEOUT_MS;
    expect(await standby.front.canReach({ ...active.front.contact, addresses: [url.host] })).toBe(true);
  });

  it.for([
    { event: 'the database responds', outcome: 200 },
    { event: 'a standby takes over', outcome: 'dropped' },
    { event: 'it gives up', outcome: 'dropped' },
  ] as const)('keeps its clients until $event', async ({ event, outcome }, test) => {
    const fronts = new Fronts(test);
    const [active, standby] = [await fronts.open(), await fronts.open()];
    const server = createServer();
    test.onTestFinished(() => void server.close());
    active.front.serve(server);
    await standby.follow(active.front.contact);
    const result = exchange(active.url, {}).then(
      ({ status }) => status,
      () => 'dropped',
    );
    const response: ServerResponse = (await once(server, 'request'))[1];
    active.front.refuse('the database does not answer', server, true);
    expect([active.front.isReady, response.socket?.destroyed]).toEqual([false, false]);
    const events = {
      'the database responds': () => response.end(),
      'a standby takes over': () => standby.serve(),
      'it gives up': () => active.front.refuse('the database does not answer', server),
    };
    await events[event]();
    expect(await result).toBe(outcome);
  });
});
