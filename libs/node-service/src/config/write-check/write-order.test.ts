import { nodeId, type NodeId } from '@latchkey/raft';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { WriteOrder } from './write-order.js';

const [LEADER, ONE, OTHER] = [nodeId('n1'), nodeId('n2'), nodeId('n3')];

/** The followers reach only the leader. */
async function withPlacedWrite() {
  const clock = new VirtualClock();
  const listeners = new Map<NodeId, (message: object) => void>();
  const sent: object[] = [];
  const orderOf = (from: NodeId) => {
    const peers = Object({
      onNotice: (listener: (message: object) => void) => listeners.set(from, listener),
      onAnnounced: () => undefined,
      of: () => null,
      notify: (to: NodeId, notice: object) => (sent.push(notice), listeners.get(to)?.({ from, notice })),
    });
    const connectedPeers = () => (from === LEADER ? [ONE, OTHER] : [LEADER]);
    const readBarrier = async () => undefined;
    return new WriteOrder({ nodeId: from, clock, peers, connectedPeers, leaderId: () => LEADER, readBarrier });
  };
  const [own, ...others] = [orderOf(ONE), orderOf(LEADER), orderOf(OTHER)] as const;
  const id = own.newId();
  await own.place(id, new Map());
  return { clock, listeners, sent, end: () => own.end(id), counts: () => others.map((each) => each.open().length) };
}

it('keeps a write known to all nodes for as long as its check takes', async () => {
  const { clock, sent, end, counts } = await withPlacedWrite();
  await clock.advance(20_000);
  expect(counts()).toEqual([1, 1]);
  end();
  sent.length = 0;
  await clock.advance(20_000);
  expect([counts(), sent]).toEqual([[0, 0], []]);
});

it('forgets the write of a node that is no longer heard', async () => {
  const { clock, listeners, counts } = await withPlacedWrite();
  await clock.advance(5_000);
  listeners.delete(LEADER);
  await clock.advance(3_000);
  expect(counts()).toEqual([0, 0]);
});
