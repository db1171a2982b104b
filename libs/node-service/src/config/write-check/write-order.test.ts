import { nodeId, type NodeId } from '@latchkey/raft';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { WriteOrder } from './write-order.js';

const [LEADER, ONE, OTHER] = [nodeId('n1'), nodeId('n2'), nodeId('n3')];

/** The followers reach only the leader. The first of them has placed a write. */
async function withPlacedWrite() {
  const clock = new VirtualClock();
  const listeners = new Map<NodeId, (message: object) => void>();
  const sent: object[] = [];
  const world = {
    term: 1,
    leaderless: new Set<NodeId>(),
    connection: Object({ supportedClusterVersion: 10 }),
    deaf: new Set<NodeId>(),
    committed: Promise.withResolvers<void>(),
  };
  const otherConnection = { ...world.connection };
  const orderOf = (from: NodeId) => {
    const peers = Object({
      onNotice: (listener: (message: object) => void) => listeners.set(from, listener),
      of: (peer: NodeId) => (peer === from ? null : [peer, from].includes(ONE) ? world.connection : otherConnection),
      notify: (to: NodeId, notice: object) => {
        sent.push(notice);
        if (!world.deaf.has(to)) listeners.get(to)?.({ from, notice });
      },
    });
    return new WriteOrder({
      nodeId: from,
      clock,
      peers,
      connectedPeers: () => (from === LEADER ? [ONE, OTHER] : [LEADER]),
      leadership: () => ({ currentTerm: world.term, leaderId: world.leaderless.has(from) ? null : LEADER }),
      readBarrier: async () => undefined,
      commitAll: () => world.committed.promise,
    });
  };
  const [own, leader, other] = [orderOf(ONE), orderOf(LEADER), orderOf(OTHER)];
  const id = own.newId();
  await own.place(id, new Map());
  return { clock, world, sent, own, other, id, counts: () => [leader, other].map((each) => each.open().length) };
}

it('keeps a write known to all nodes for as long as its check takes, even if its node is not heard', async () => {
  const { clock, world, sent, own, id, counts } = await withPlacedWrite();
  world.committed.resolve();
  await clock.advance(20_000);
  world.deaf.add(LEADER);
  await clock.advance(20_000);
  expect(counts()).toEqual([1, 1]);
  world.deaf.clear();
  own.end(id);
  sent.length = 0;
  await clock.advance(20_000);
  expect([counts(), sent]).toEqual([[0, 0], []]);
});

it.each(['is disconnected', 'does not know the outcome'])(
  'keeps a write whose node %s until its proposal must have been committed',
  async (cause) => {
    const { clock, world, own, id, counts } = await withPlacedWrite();
    if (cause === 'is disconnected') world.connection = null;
    else own.abandon(id);
    await clock.advance(5_000);
    expect(counts()).toEqual([1, 1]);
    world.committed.resolve();
    await clock.advance(0);
    expect(counts()).toEqual([0, 0]);
  },
);

it('keeps a write while a node has lost its leader for a moment', async () => {
  const { clock, world, counts } = await withPlacedWrite();
  world.leaderless.add(OTHER);
  await clock.advance(2_000);
  expect(counts()).toEqual([1, 1]);
});

it('forgets a write whose end it has missed, and knows that it has missed something', async () => {
  const { clock, world, own, other, id, counts } = await withPlacedWrite();
  world.deaf.add(OTHER);
  own.end(id);
  world.deaf.clear();
  await clock.advance(1_000);
  expect([counts(), other.missCount]).toEqual([[0, 0], 1]);
});

it('knows that it has missed a whole write, once it gets its own place', async () => {
  const { world, own, other } = await withPlacedWrite();
  world.deaf.add(OTHER);
  const missed = own.newId();
  await own.place(missed, new Map());
  own.end(missed);
  world.deaf.clear();
  await other.place(other.newId(), new Map());
  expect(other.missCount).toBe(1);
});

it('lets a place hold only in its term, and on its connection', async () => {
  const { world, own, counts } = await withPlacedWrite();
  const first = own.tenure();
  expect(first()).toBe(true);
  world.connection = { ...world.connection };
  const second = own.tenure();
  expect([first(), second()]).toEqual([false, true]);
  world.term += 1;
  expect([second(), counts()]).toEqual([false, [0, 0]]);
});
