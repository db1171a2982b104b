import { MAX_REQUESTS_PER_FRAME } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import { SuspendableClock } from '../test-support/lease-world.js';
import { ManualNodes } from '../test-support/manual-nodes.js';
import { LeaseRenewer } from './lease-renewer.js';

const TTL_MS = 2_400;
const PERIOD_MS = 800;
const TIMEOUT_MS = 300;
const RETRY_MS = 48;
const START_MS = 10_000;

/** A connected renewer that has just sent the first renewal of the lease `a`. */
async function start(ttlMs = TTL_MS) {
  const clock = new SuspendableClock();
  const nodes = new ManualNodes(clock);
  const heard: string[] = [];
  const renewer = new LeaseRenewer({
    endpoints: ['n1', 'n2', 'n3'],
    connector: nodes,
    clock,
    random: () => 0,
    renewed: (id, sentAtMs) => heard.push(`${id} renewed at ${sentAtMs - START_MS}`),
    gone: (id) => heard.push(`${id} gone`),
  });
  renewer.start();
  await clock.advance(START_MS);
  renewer.keep('a', ttlMs);
  const sent = () =>
    nodes.received.map(
      ({ request, link, atMs }) => `${Object(request).id ?? request.op} to ${link.endpoint} at ${atMs - START_MS}`,
    );
  const refuse = async (count: number) => {
    for (let refusals = 0; refusals < count; refusals += 1) {
      nodes.respond(-1, 'UNAVAILABLE');
      await clock.advance(RETRY_MS);
    }
  };
  return { clock, nodes, renewer, heard, sent, refuse };
}

describe('renewals', () => {
  it('are sent at once, and then after each third of their own TTL', async () => {
    const { clock, nodes, renewer, sent, heard } = await start();
    nodes.respond(0);
    renewer.keep('b', 3_000);
    for (const pauseMs of [PERIOD_MS, 200, 600]) {
      nodes.respond(-1);
      await clock.advance(pauseMs);
    }
    expect(sent()).toEqual(['a to n1 at 0', 'b to n1 at 0', 'a to n1 at 800', 'b to n1 at 1000', 'a to n1 at 1600']);
    expect(heard).toEqual(['a renewed at 0', 'b renewed at 0', 'a renewed at 800', 'b renewed at 1000']);
  });

  it('go on while no response comes and no other node can be reached', async () => {
    const { clock, nodes, sent } = await start();
    nodes.connectMs = 60_000;
    await clock.advance(2 * PERIOD_MS);
    expect(sent()).toEqual(['a to n1 at 0', 'a to n1 at 800', 'a to n1 at 1600']);
  });

  it('are sent again on the next connection if they were pending, and count from then', async () => {
    const { clock, nodes, sent, heard } = await start();
    nodes.connectMs = 100;
    nodes.cut();
    await clock.advance(100);
    nodes.respond(-1);
    expect([sent(), heard]).toEqual([['a to n1 at 0', 'a to n2 at 100'], ['a renewed at 100']]);
  });

  it('that fall due without a connection are sent when there is one', async () => {
    const { clock, nodes, sent } = await start();
    nodes.respond(0);
    await clock.advance(PERIOD_MS - 100);
    nodes.connectMs = 200;
    nodes.cut();
    await clock.advance(200);
    expect(sent()).toEqual(['a to n1 at 0', 'a to n2 at 900']);
  });

  it('do not count, or time out, once a later one is acknowledged', async () => {
    const { clock, nodes, heard } = await start();
    nodes.connectMs = 60_000;
    await clock.advance(PERIOD_MS);
    nodes.respond(1);
    await clock.advance(PERIOD_MS - 1);
    expect(nodes.openEndpoints).toEqual(['n1']);
    nodes.respond(0);
    expect(heard).toEqual(['a renewed at 800']);
  });

  it('do not count for a lease that was dropped and kept again', async () => {
    const { nodes, renewer, heard } = await start();
    renewer.drop('a');
    nodes.respond(0);
    renewer.keep('a', TTL_MS);
    renewer.keep('a', TTL_MS);
    nodes.respond(1);
    expect(heard).toEqual([]);
  });

  it('neither go on nor time out for a dropped lease', async () => {
    const { clock, nodes, renewer, sent } = await start();
    renewer.drop('a');
    await clock.advance(TTL_MS);
    expect([sent(), nodes.links.length, clock.armedTimerCount]).toEqual([['a to n1 at 0'], 1, 0]);
  });

  it('end with close, which leaves no connection and no timer', async () => {
    const { clock, nodes, renewer } = await start();
    await clock.advance(TIMEOUT_MS);
    renewer.close();
    renewer.keep('b', TTL_MS);
    expect([nodes.openEndpoints, clock.armedTimerCount]).toEqual([[], 0]);
  });

  it('are at most 4,096 without a response, in full frames', async () => {
    const { clock, nodes, renewer } = await start();
    nodes.cut();
    for (let count = 0; count < 4_096; count += 1) renewer.keep(`lease ${count}`, TTL_MS);
    nodes.frames.length = 0;
    await clock.until(() => nodes.frames.length > 0);
    const sizes = () => nodes.frames.map((frame) => frame[2].length);
    const full = Array.from({ length: 4_096 / MAX_REQUESTS_PER_FRAME }, () => MAX_REQUESTS_PER_FRAME);
    renewer.keep('one more', TTL_MS);
    expect(sizes()).toEqual(full);
    nodes.respond(-1);
    expect(sizes()).toEqual([...full, 1]);
    renewer.drop('a');
    renewer.keep('in its place', TTL_MS);
    expect(sizes()).toEqual([...full, 1, 1]);
  });
});

describe('a renewal over the main connection', () => {
  it.each([
    ['a', 100, 900],
    ['a', -100, PERIOD_MS],
    ['unknown', 100, PERIOD_MS],
  ])('of the lease %s at %i ms lets the next one of `a` go out at %i ms', async (id, sentAtMs, dueMs) => {
    const { clock, nodes, renewer, sent } = await start();
    nodes.respond(0);
    await clock.advance(200);
    renewer.renewedElsewhere(id, START_MS + sentAtMs);
    renewer.keep('b', 60_000);
    nodes.respond(-1);
    await clock.advance(PERIOD_MS);
    expect(sent().at(-1)).toBe(`a to n1 at ${dueMs}`);
  });

  it.each(['the first renewal', 'an announcement'])('puts off nothing while %s has yet to succeed', async (open) => {
    const { clock, nodes, renewer, sent } = await start();
    nodes.connectMs = 60_000;
    if (open === 'an announcement') {
      nodes.respond(0);
      renewer.announce({ op: 'status' });
    }
    await clock.advance(200);
    renewer.renewedElsewhere('a', clock.nowMs());
    await clock.advance(PERIOD_MS - 200);
    expect(sent()).toContain('a to n1 at 800');
  });
});

describe('a refused renewal', () => {
  it.each(['LEASE_NOT_FOUND', 'PERMISSION_DENIED'] as const)('ends the lease after %s', async (code) => {
    const { clock, nodes, heard, sent } = await start();
    nodes.respond(0, code);
    await clock.advance(TTL_MS);
    expect([heard, sent()]).toEqual([['a gone'], ['a to n1 at 0']]);
  });

  it.each([
    [300, 10],
    [5_000, 100],
    [60_000, 250],
  ])('of a lease of %i ms is sent again after %i ms', async (ttlMs, afterMs) => {
    const { clock, nodes, heard, sent } = await start(ttlMs);
    nodes.respond(0, 'UNAVAILABLE');
    await clock.advance(afterMs);
    expect([heard, sent()]).toEqual([[], ['a to n1 at 0', `a to n1 at ${afterMs}`]]);
  });

  it('leads to another node if it is the fifth in a row', async () => {
    const { clock, nodes, refuse } = await start();
    await refuse(4);
    nodes.respond(-1);
    await clock.advance(PERIOD_MS);
    await refuse(4);
    expect(nodes.openEndpoints).toEqual(['n1']);
    await refuse(1);
    expect(nodes.openEndpoints).toEqual(['n2']);
  });
});

describe('an unanswered renewal', () => {
  it.each([
    [240, 50],
    [TTL_MS, TIMEOUT_MS],
    [60_000, 1_500],
  ])('of a lease of %i ms is also tried at another node after %i ms', async (ttlMs, afterMs) => {
    const { clock, sent } = await start(ttlMs);
    await clock.advance(afterMs);
    expect(sent()).toEqual(['a to n1 at 0', `a to n2 at ${afterMs}`]);
  });

  it('times out at its own time, whatever other leases do meanwhile', async () => {
    const { clock, nodes, renewer, sent } = await start();
    renewer.keep('b', 600);
    nodes.respond(-1);
    await clock.advance(200);
    nodes.respond(-1);
    await clock.advance(100);
    expect(sent()).toEqual(['a to n1 at 0', 'b to n1 at 0', 'b to n1 at 200', 'a to n2 at 300']);
  });

  it('keeps its node if the response comes before another connection', async () => {
    const { clock, nodes } = await start();
    nodes.connectMs = 100;
    await clock.advance(TIMEOUT_MS + 99);
    nodes.respond(0);
    await clock.advance(1);
    expect(nodes.openEndpoints).toEqual(['n1']);
  });

  it.each([
    [undefined, ['a renewed at 0']],
    ['LEASE_NOT_FOUND', ['a gone']],
    ['UNAVAILABLE', []],
  ] as const)('takes the last response (%s) of the node that was left, and closes it', async (code, expected) => {
    const { clock, nodes, renewer, heard } = await start();
    renewer.keep('dropped', TTL_MS);
    await clock.advance(TIMEOUT_MS);
    renewer.drop('dropped');
    nodes.respond(1);
    expect(nodes.openEndpoints).toEqual(['n1', 'n2']);
    nodes.respond(0, code);
    expect([heard, nodes.openEndpoints]).toEqual([expected, ['n2']]);
  });

  it('does not move the deadline back with its late response', async () => {
    const { clock, nodes, heard } = await start();
    nodes.connectMs = 60_000;
    await clock.advance(PERIOD_MS);
    nodes.links[1]?.listener.opened();
    nodes.respond(1);
    nodes.respond(0);
    expect(heard).toEqual(['a renewed at 800']);
  });

  it('does not, with its late response, settle one that was sent at the same time', async () => {
    const { clock, nodes, renewer, heard } = await start();
    nodes.connectMs = 60_000;
    await clock.advance(PERIOD_MS);
    nodes.links[1]?.listener.opened();
    nodes.respond(1);
    renewer.keep('b', TTL_MS);
    nodes.respond(2, 'LEASE_NOT_FOUND');
    expect(heard).toEqual(['a renewed at 800', 'a gone']);
  });

  it('is awaited for two thirds of the TTL', async () => {
    const { clock, nodes, renewer } = await start();
    await clock.advance(TIMEOUT_MS);
    renewer.drop('a');
    await clock.advance(2 * PERIOD_MS - 1);
    expect(nodes.openEndpoints).toEqual(['n1', 'n2']);
    await clock.advance(1);
    expect(nodes.openEndpoints).toEqual(['n2']);
  });

  it.each(['a renewal succeeds', 'the history is set'])('is not awaited after %s', async (event) => {
    const { clock, nodes, renewer } = await start();
    await clock.advance(TIMEOUT_MS);
    if (event === 'a renewal succeeds') nodes.respond(1);
    else renewer.setHistory(null);
    expect(nodes.openEndpoints).toEqual(['n2']);
  });
});

describe('an announcement', () => {
  it.each([
    [undefined, []],
    ['INVALID_ARGUMENT', []],
    ['UNAVAILABLE', ['status to n1 at 800']],
  ] as const)('is repeated with the next renewal only if it may yet succeed (%s)', async (code, repeated) => {
    const { clock, nodes, renewer, sent } = await start();
    renewer.announce({ op: 'status' });
    nodes.respond(0);
    nodes.respond(1, code);
    await clock.advance(PERIOD_MS);
    expect(sent()).toEqual(['a to n1 at 0', 'status to n1 at 0', 'a to n1 at 800', ...repeated]);
  });

  it('acknowledges no renewal with its response', async () => {
    const { nodes, renewer, heard } = await start();
    renewer.keep('b', TTL_MS);
    renewer.announce({ op: 'status' });
    nodes.respond(-1);
    expect(heard).toEqual([]);
  });

  it('waits for a connection, and is not settled by the response to an earlier one', async () => {
    const { clock, nodes, renewer, sent } = await start();
    renewer.announce({ op: 'status' });
    renewer.announce({ op: 'leaseInfo', id: 'second' });
    nodes.respond(1);
    nodes.cut();
    await clock.advance(0);
    expect(sent().slice(3)).toEqual(['a to n2 at 0', 'second to n2 at 0']);
  });
});
