import { logIndex, nodeId, readId, term } from '@latchkey/raft';
import { MemoryDisk, MemoryIdentityStore } from '@latchkey/storage-memory';
import { describe, expect, it, vi } from 'vitest';
import { ENTRY_OVERHEAD_BYTES, MAX_APPLIED_WAITERS, STOP_STORE_WAIT_MS } from '../limits.js';
import { envelopeOfStoppedNode } from '../proposals/proposal-envelope.js';
import type { Replica } from '../replica-api.js';
import { IdentityCluster } from '../test-support/identity-cluster.js';
import { textCommand } from '../test-support/recording-state-machine.js';
import type { TestNode } from '../test-support/replica-cluster.js';
import {
  commandEntry,
  followingReplica,
  leadingReplica,
  N1,
  N2,
  N3,
  noop,
  persistEffect,
  READ_TIMEOUT_MS,
  ScriptedReplica,
  startedReplica,
  watch,
} from '../test-support/scripted-replica.js';

async function completeRead(node: ScriptedReplica, index: number): Promise<void> {
  await node.clock.settle();
  const id = node.core.inputsOf('read').at(-1)?.readId ?? readId(0);
  await node.effects({ type: 'completeRead', readId: id, readIndex: logIndex(index) });
}

describe('a read barrier', () => {
  it.each([1, 2])('at the applied index %i resolves at once, with the latest applied one', async (index) => {
    const node = await startedReplica();
    await node.effects({ type: 'apply', entries: [noop(1), noop(2)] });
    const [read, wait] = [watch(node.replica.readBarrier()), watch(node.replica.waitForApplied(logIndex(index), 0))];
    await completeRead(node, index);
    expect([read.state, wait.state]).toEqual(['resolved 2', 'resolved undefined']);
  });

  it('fails safely if its index is not applied in time', async () => {
    const node = await startedReplica();
    const read = watch(node.replica.readBarrier());
    await completeRead(node, 1);
    await node.clock.advance(READ_TIMEOUT_MS - 1);
    expect(read.state).toBe('pending');
    await node.clock.advance(2);
    expect(read.state).toBe('NO_LEADER safe');
  });

  it.each([
    [false, 1],
    [true, 0],
  ])('that can wait: %s, starts %i rounds of its own', async (canWait, count) => {
    const node = await startedReplica();
    watch(node.replica.readBarrier({ canWait }));
    await node.clock.settle();
    expect(node.core.inputsOf('read')).toHaveLength(count);
  });

  it('is refused if too many wait for their index', async () => {
    const node = await startedReplica();
    const waiter = { index: logIndex(1), deadlineMs: Infinity, resolve: vi.fn(), reject: vi.fn(), onTimeout: vi.fn() };
    for (let count = 1; count < MAX_APPLIED_WAITERS; count += 1) node.replica.driver.parts.appliedWaiters.add(waiter);
    const waits = [1, 2].map(() => watch(node.replica.waitForApplied(logIndex(1), 100)));
    await node.clock.settle();
    expect(waits.map(({ state }) => state)).toEqual(['pending', 'OVERLOADED safe']);
  });
});

describe('a node that does not run', () => {
  async function refusalsOf(replica: Replica<unknown>): Promise<string[]> {
    const calls = [
      replica.propose(textCommand('a')),
      replica.readBarrier(),
      replica.confirmLeadership(),
      replica.askLeader(textCommand('a')),
      replica.checkpoint(),
      replica.transferLeadership(null),
      replica.changeMembership({ type: 'remove', node: N3 }),
    ].map(watch);
    await Promise.resolve();
    return calls.map(({ state }) => state.split(' ')[0] ?? '');
  }

  it.each([
    ['starting', 'NO_LEADER', 'NOT_LEADER'],
    ['admitting', 'NO_LEADER', 'NOT_LEADER'],
    ['rejoining', 'NO_LEADER', 'NOT_LEADER'],
    ['recovering', 'NO_LEADER', 'NOT_LEADER'],
    ['removed', 'SHUTTING_DOWN', 'SHUTTING_DOWN'],
    ['stopped', 'SHUTTING_DOWN', 'SHUTTING_DOWN'],
    ['failed', 'SHUTTING_DOWN', 'SHUTTING_DOWN'],
  ] as const)('but is %s refuses every call at once, although it has led', async (phase, code, leadersCode) => {
    const { replica } = await leadingReplica();
    replica.driver.phase = phase;
    expect(await refusalsOf(replica)).toEqual([code, code, code, code, code, leadersCode, leadersCode]);
  });

  it('any more still knows what it has applied', async () => {
    const node = await startedReplica();
    await node.effects({ type: 'apply', entries: [noop(1)] });
    await node.replica.stop();
    const waits = [1, 2].map((index) => watch(node.replica.waitForApplied(logIndex(index), 100)));
    await node.clock.settle();
    expect(waits.map(({ state }) => state)).toEqual(['resolved undefined', 'SHUTTING_DOWN safe']);
  });

  it('yet reports an empty follower, and closes no transport that it has not started', async () => {
    const { replica, transport } = new ScriptedReplica();
    expect([replica.backlogBytes(), replica.status()]).toMatchObject([
      0,
      {
        phase: 'starting',
        role: 'follower',
        membership: { voters: [N1, N2, N3] },
        progress: [],
        checkpointIndex: 0,
        checkpointLagBytes: 0,
        rejoining: null,
        isDiskStalled: false,
        isFounding: false,
        isRestoring: false,
      },
    ]);
    await replica.stop();
    expect(transport.isClosed).toBe(false);
  });
});

describe('a running node', () => {
  it('connects to its peers once its transport has started, however long that takes', async () => {
    const { replica, transport, clock } = new ScriptedReplica();
    vi.spyOn(transport, 'start').mockImplementation(() => new Promise((resolve) => clock.setTimer(1, resolve)));
    watch(replica.start());
    await clock.settle();
    expect(transport.peers).toBeNull();
    await clock.advance(1);
    expect(transport.peers?.map(({ id }) => id)).toEqual([N2, N3]);
    expect(replica.driver.parts.roster.membership).not.toBeNull();
  });

  it('that has founded its cluster alone connects to a caller, but takes no message of Raft from it', async () => {
    const node = await startedReplica();
    const [caller, { driver }] = [nodeId('n4'), node.replica];
    const standing = { needsCallers: true, initialMembership: { voters: [N1] } };
    const message = { type: 'raft', message: { type: 'voteResponse', term: term(1), voteGranted: true } } as const;
    Object.assign(driver, { identity: { standing } });
    node.transport.handlers?.onCaller?.(caller);
    for (const from of [caller, N2]) node.transport.handlers?.onMessage(from, message);
    Object.assign(driver, { identity: null });
    await node.clock.settle();
    expect(node.transport.peers?.map(({ id }) => id)).toContain(caller);
    expect(node.core.inputsOf('message')).toMatchObject([{ from: N2 }]);
  });

  it('sends a request to its leader without waiting for other work', async () => {
    const node = await followingReplica();
    watch(node.replica.askLeader(textCommand('a')));
    await node.clock.settle();
    expect(node.sentOf('leaderRequest')).toHaveLength(1);
  });

  it('ends a wait for an index in time without other work', async () => {
    const node = await startedReplica();
    const wait = watch(node.replica.waitForApplied(logIndex(1), 10));
    await node.clock.advance(11);
    expect(wait.state).toMatch(/^OUTCOME_UNKNOWN/);
  });

  it('passes its calls and the events of its transport on', async () => {
    const node = await followingReplica();
    const [action, { handlers }] = [vi.fn(), node.transport];
    const transferring = vi.spyOn(node.replica.driver.parts.snapshots, 'transferring');
    node.replica.atNextTurn(action);
    node.replica.trimLog();
    watch(node.replica.askLeader(textCommand('a')));
    for (const kind of ['bulk', 'incoming', 'outgoing'] as const) handlers?.onTransfer?.(N2, kind);
    handlers?.onPeerDown(N3);
    await node.clock.settle();
    expect([action.mock.calls.length, node.sentOf('leaderRequest').length]).toEqual([1, 1]);
    expect(transferring.mock.calls).toEqual([[N2]]);
    expect(node.core.inputsOf('trimLog')).toHaveLength(1);
    expect(node.core.inputsOf('peerTransferring').map(({ isOutgoing }) => isOutgoing)).toEqual([false, true]);
    expect(node.replica.status()).toMatchObject({ connectedPeers: [N2], everConnectedPeers: [N2, N3] });
  });

  it('as leader gives a change of members to its core', async () => {
    const node = await leadingReplica();
    watch(node.replica.changeMembership({ type: 'remove', node: N3 }));
    await node.clock.settle();
    expect(node.core.inputsOf('changeMembership')).toHaveLength(1);
  });

  it('reports what its store and its checkpoints lack', async () => {
    const node = await startedReplica({ checkpointEveryEntries: 100 });
    const data = envelopeOfStoppedNode(textCommand('a'), 1, 0);
    await node.effects(persistEffect(1, commandEntry(1, data)), { type: 'apply', entries: [commandEntry(1, data)] });
    expect(node.replica.status()).toMatchObject({ checkpointIndex: 0, checkpointLagBytes: data.byteLength });
    const saved = watch(node.replica.checkpoint());
    await node.clock.advance(1);
    expect([saved.state, node.replica.status().checkpointIndex]).toEqual(['resolved 1', 1]);
    node.store.stall();
    await node.effects(persistEffect(2, noop(2)));
    await node.effects(persistEffect(3, noop(3)));
    expect(node.replica.backlogBytes()).toBe(ENTRY_OVERHEAD_BYTES);
  });

  it('takes no request for a checkpoint if it keeps none, and fails on a corrupt store', async () => {
    const node = await startedReplica();
    expect(() => node.replica.checkpoint()).toThrow('without checkpoints');
    node.replica.storeFoundCorrupt(new Error('damage'));
    expect(node.failure?.message).toBe('damage');
  });
});

describe('a node that checks the identity of its store', () => {
  async function started(size: number): Promise<{ cluster: IdentityCluster; node: TestNode }> {
    const cluster = new IdentityCluster(size);
    await cluster.start();
    return { cluster, node: await cluster.agreedLeader() };
  }

  it('founds a cluster on an empty store, unless a stop overtakes its start', async () => {
    const cluster = new IdentityCluster();
    const [founder, overtaken] = cluster.nodes;
    await founder?.start();
    expect(founder?.replica.status()).toMatchObject({ isFounding: true, rejoining: null });
    const starting = overtaken && watch(overtaken.replica.start());
    expect(overtaken?.replica.status().isFounding).toBe(false);
    await cluster.stop();
    expect(starting?.state).toBe('SHUTTING_DOWN safe');
  });

  it('goes on with a corrupt store only if no peer could repair it', async () => {
    const [sole, trio] = [await started(1), await started(3)];
    for (const { node } of [sole, trio]) node.replica.storeFoundCorrupt(new Error('damage'));
    const isWarned = ({ events }: TestNode): boolean => events.includes('warning: store corruption detected');
    expect([sole.node.replica.status().phase, isWarned(sole.node), isWarned(trio.node)]).toEqual([
      'running',
      true,
      false,
    ]);
    await trio.cluster.clock.until(() => trio.node.replica.status().rejoining === 'corrupt');
    expect(sole.node.replica.status().isFounding).toBe(false);
  });

  it('warns of a corrupt store that it keeps, if anybody listens', () => {
    const warning = vi.fn();
    for (const observer of [{ warning }, {}]) {
      const disk = new MemoryDisk();
      const identity = { store: new MemoryIdentityStore(disk), newStoreId: () => 'new' };
      new ScriptedReplica({ disk, overrides: { identity, observer } }).replica.storeFoundCorrupt(new Error('damage'));
    }
    expect(warning.mock.calls).toEqual([[expect.any(String), { code: 'STORE_CORRUPT', error: 'damage' }]]);
  });

  it('checks at a stop that the store has lost nothing: by a write if it ran, and otherwise by a load', async () => {
    const callsOfStop = async (before: (cluster: IdentityCluster, node: TestNode) => Promise<void>) => {
      const { cluster, node } = await started(1);
      await before(cluster, node);
      const [persist, load] = [vi.spyOn(node.store, 'persist'), vi.spyOn(node.store, 'load')];
      await cluster.stopNode(node);
      return { writes: persist.mock.calls.length, loads: load.mock.calls.length };
    };
    const failing =
      (code: 'outcomeUnknown' | 'fenced', phase: string) => (cluster: IdentityCluster, node: TestNode) => {
        node.store.failNextPersist({ code, isWritten: false });
        node.store.failNextLoad('unavailable');
        watch(node.propose('a'));
        return cluster.clock.until(() => node.replica.status().phase === phase);
      };
    expect(await callsOfStop(async () => undefined)).toEqual({ writes: 1, loads: 0 });
    expect(await callsOfStop(failing('outcomeUnknown', 'recovering'))).toEqual({ writes: 0, loads: 1 });
    // A load would take the store from its new owner.
    expect(await callsOfStop(failing('fenced', 'failed'))).toEqual({ writes: 0, loads: 0 });
  });

  it('does not use its store again after a stop has given up on a write', async () => {
    const { cluster, node } = await started(1);
    node.store.stall();
    watch(node.propose('a'));
    await cluster.clock.settle();
    const [persist, stopping] = [vi.spyOn(node.store, 'persist'), watch(node.replica.stop())];
    await cluster.clock.advance(STOP_STORE_WAIT_MS + 1);
    node.store.release();
    await cluster.clock.settle();
    expect([stopping.state, persist.mock.calls]).toEqual(['resolved undefined', []]);
  });
});
