import { describe, expect, it } from 'vitest';
import { SessionLostError, UnavailableError } from '../errors/latchkey-error.js';
import type { Connector } from '../ports/connector.js';
import {
  A_MOMENT_MS,
  ClientWorld,
  NODE_1,
  REQUEST_TIMEOUT_MS,
  SESSION_TTL_MS,
  track,
} from '../test-support/client-world.js';
import { refusal } from '../test-support/fake-store.js';
import { leaseDeadlineMs } from './lease-deadline.js';
import { MainThreadHeartbeat } from './main-thread-heartbeat.js';

const HOURS_MS = 2 * 60 * 60 * 1000;
/** The longest pause between two attempts to connect, and some. */
const RECONNECT_MS = 1_200;
/** 500 writes in a second. */
const WRITES_PER_ROUND = 25;
const WRITE_ROUND_MS = 50;

describe('session', () => {
  it('lives as long as the client does, by renewals', async () => {
    const world = new ClientWorld();
    const { core } = await world.connect();
    const { id } = core.session ?? { id: '' };
    await world.clock.advance(HOURS_MS);
    expect(core.session?.id).toBe(id);
    expect(world.cluster.store.leases.has(id)).toBe(true);
  });

  it('lives on when the node that renews it is killed', async () => {
    const world = new ClientWorld();
    const { core } = await world.connect();
    const { id } = core.session ?? { id: '' };
    world.cluster.kill(NODE_1);
    await world.clock.advance(SESSION_TTL_MS * 3);
    expect(core.session?.id).toBe(id);
  });

  it('lives on when the node that renews it falls silent', async () => {
    const world = new ClientWorld();
    const { core } = await world.connect();
    const { id } = core.session ?? { id: '' };
    world.cluster.node(NODE_1).state = 'silent';
    await world.clock.advance(SESSION_TTL_MS * 3);
    expect(core.session?.id).toBe(id);
  });

  it('is given up by the client before the cluster can give it up (FAILURE-MODES 44)', async () => {
    const world = new ClientWorld();
    const { core, client } = await world.connect();
    const lock = await world.finish(client.lock('l').acquire());
    const { id } = core.session ?? { id: '' };
    let aliveAtAbort: boolean | null = null;
    lock.signal.addEventListener('abort', () => (aliveAtAbort = world.cluster.store.leases.has(id)));
    world.blackhole();
    await world.clock.advance(SESSION_TTL_MS * 2);
    expect(aliveAtAbort).toBe(true);
    expect(lock.signal.reason).toBeInstanceOf(SessionLostError);
  });

  it('warns of the danger first, then says that it is over, then there is a new one', async () => {
    const world = new ClientWorld();
    const { core, client } = await world.connect();
    const heard: string[] = [];
    client.on('sessionJeopardy', () => heard.push('jeopardy'));
    client.on('sessionLost', () => heard.push('lost'));
    const lost = core.session?.id;
    world.blackhole();
    await world.clock.advance(SESSION_TTL_MS * 0.9);
    expect(heard).toEqual(['jeopardy']);
    await world.clock.advance(SESSION_TTL_MS);
    expect(heard).toEqual(['jeopardy', 'lost']);
    world.heal();
    await world.clock.advance(REQUEST_TIMEOUT_MS);
    expect(core.session?.id).toBeDefined();
    expect(core.session?.id).not.toBe(lost);
  });

  it('is over for its locks before anybody is told so', async () => {
    const world = new ClientWorld();
    const { client } = await world.connect();
    const lock = await world.finish(client.lock('l').acquire());
    const aborted: boolean[] = [];
    client.on('sessionLost', () => aborted.push(lock.signal.aborted));
    world.blackhole();
    await world.clock.advance(SESSION_TTL_MS * 2);
    expect(aborted).toEqual([true]);
  });

  it('is known to be over at once after a stop of the process, before any timer has run (SIGSTOP)', async () => {
    const world = new ClientWorld();
    const { client } = await world.connect();
    const lock = await world.finish(client.lock('l').acquire());
    lock.assertHeld();
    world.clock.freeze(SESSION_TTL_MS);
    expect(() => lock.assertHeld()).toThrow(SessionLostError);
    expect(lock.signal.aborted).toBe(true);
    expect(lock.remainingMs).toBe(0);
  });

  it('counts from the sending of a renewal, not from its answer', async () => {
    const world = new ClientWorld();
    const answerDelayMs = 1_000;
    const connector: Connector = {
      open: (endpoint, listener) =>
        world.cluster.open(endpoint, {
          ...listener,
          responses: (frame) => void world.clock.setTimer(answerDelayMs, () => listener.responses(frame)),
        }),
    };
    const core = world.makeCore(
      new MainThreadHeartbeat({ endpoints: world.endpoints, clock: world.clock, connector, random: () => 0 }),
    );
    await world.finish(core.open());
    await world.clock.advance(SESSION_TTL_MS);
    let longestMs = 0;
    for (let elapsedMs = 0; elapsedMs < SESSION_TTL_MS; elapsedMs += A_MOMENT_MS) {
      await world.clock.advance(A_MOMENT_MS);
      longestMs = Math.max(longestMs, core.session?.remainingMs ?? 0);
    }
    // Less the margin of 20 ms and 1 %.
    const boundMs = SESSION_TTL_MS - answerDelayMs - 120;
    expect(longestMs).toBeLessThanOrEqual(boundMs);
    expect(longestMs).toBeGreaterThan(boundMs - 2 * A_MOMENT_MS);
  });

  it('is not renewed any longer once it is lost, so that nobody waits for a zombie (FAILURE-MODES 43)', async () => {
    const world = new ClientWorld();
    const { core, client } = await world.connect();
    await world.finish(client.lock('l').acquire());
    const { id } = core.session ?? { id: '' };
    // Given up here, still alive there.
    world.clock.freeze(leaseDeadlineMs(0, SESSION_TTL_MS));
    expect(core.session?.isLive).toBe(false);
    expect(world.cluster.store.leases.has(id)).toBe(true);
    await world.clock.advance(SESSION_TTL_MS * 2);
    expect(world.cluster.store.leases.has(id)).toBe(false);
    expect(world.cluster.store.queue('locks', 'l')).toHaveLength(0);
  });

  it('ends with close, and its locks are free at once', async () => {
    const world = new ClientWorld();
    const { client } = await world.connect();
    const lock = await world.finish(client.lock('l').acquire());
    await world.finish(client.close());
    expect(world.cluster.store.leases.size).toBe(0);
    expect(world.cluster.store.queue('locks', 'l')).toHaveLength(0);
    expect(lock.signal.aborted).toBe(true);
  });
});

describe('a session that is lost in an outage', () => {
  it('is followed by a new one as soon as a node answers, though more writes come than can be remembered', async () => {
    const world = new ClientWorld({ sessionTtlMs: 5_000, requestTimeoutMs: 10_000 });
    const { core, client } = await world.connect();
    const writeOn = (): void => {
      for (let count = 0; count < WRITES_PER_ROUND; count += 1) client.kv.put('k', 'v').catch(() => undefined);
      world.clock.setTimer(WRITE_ROUND_MS, writeOn);
    };
    world.blackhole();
    writeOn();
    await world.clock.advance(12_000);
    expect(core.session).toBeNull();
    world.heal();
    await world.clock.advance(RECONNECT_MS);
    expect(core.session?.isLive).toBe(true);
    await world.finish(client.lock('l').acquire());
  });

  it('is followed by a new one, though the cluster had an error of its own for the first requests', async () => {
    const world = new ClientWorld();
    const { core } = await world.connect();
    for (const endpoint of world.endpoints) {
      world.cluster.node(endpoint).refuse = ({ op }) => (op === 'leaseGrant' ? refusal('INTERNAL') : null);
    }
    world.cluster.store.endLease(core.session?.id ?? '');
    await world.clock.advance(SESSION_TTL_MS);
    expect(core.session).toBeNull();
    for (const endpoint of world.endpoints) world.cluster.node(endpoint).refuse = null;
    await world.clock.advance(RECONNECT_MS);
    expect(core.session?.isLive).toBe(true);
  });
});

describe('connect', () => {
  it('says of each node why it could not be reached, when none can', async () => {
    const world = new ClientWorld();
    for (const endpoint of world.endpoints) world.cluster.kill(endpoint);
    const opening = track(world.makeCore().open());
    await world.clock.advance(REQUEST_TIMEOUT_MS + A_MOMENT_MS);
    expect(opening.value).toBeInstanceOf(UnavailableError);
    expect(Object(opening.value).details.endpoints).toContain(`${NODE_1}: connection refused`);
  });

  it('passes over nodes that accept nothing', async () => {
    const world = new ClientWorld();
    world.cluster.node(NODE_1).state = 'silent';
    await world.finish(world.makeCore().open(), 1_100);
  });

  it('goes on to the next node when one speaks another version, and is refused when all do', async () => {
    const world = new ClientWorld();
    const refuse = (endpoint: string) => (world.cluster.node(endpoint).state = 'incompatible');
    refuse(NODE_1);
    await expect(world.connect()).resolves.toBeDefined();
    world.endpoints.forEach(refuse);
    await expect(world.connect()).rejects.toMatchObject({ code: 'PROTOCOL_VERSION' });
  });

  it('can be given up', async () => {
    const world = new ClientWorld();
    world.blackhole();
    const giveUp = new AbortController();
    const opening = track(world.makeCore().open(giveUp.signal));
    await world.clock.advance(A_MOMENT_MS);
    giveUp.abort(new Error('no patience'));
    await world.clock.advance(A_MOMENT_MS);
    expect(opening.value).toMatchObject({ message: 'no patience' });
  });
});

describe('lease', () => {
  it('says so when it ends because the client is closed', async () => {
    const world = new ClientWorld();
    const { client } = await world.connect();
    const { signal } = await world.finish(client.lease({ ttlMs: HOURS_MS }));
    await world.finish(client.close());
    expect(signal.aborted).toBe(true);
  });

  it('that is granted while the client closes ends with it', async () => {
    const world = new ClientWorld();
    const { core, client } = await world.connect();
    const granting = track(client.lease({ ttlMs: HOURS_MS }));
    await world.finish(client.close());
    expect(granting.state).not.toBe('pending');
    expect(world.cluster.store.leases.size).toBe(0);
    expect(core.granter.live).toEqual([]);
  });

  it('lives beside the session until it is revoked, and its keys go with it', async () => {
    const world = new ClientWorld();
    const { client } = await world.connect();
    const lease = await world.finish(client.lease({ ttlMs: 1_000 }));
    await world.finish(client.kv.put('mine', 'v', { lease: lease.id }));
    await world.clock.advance(HOURS_MS / 60);
    expect(await world.finish(client.kv.get('mine'))).not.toBeNull();
    await world.finish(lease.revoke());
    expect(await world.finish(client.kv.get('mine'))).toBeNull();
    expect(lease.signal.aborted).toBe(true);
  });
});
