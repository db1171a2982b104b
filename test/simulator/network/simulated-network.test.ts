import { nodeId, readId, term } from '@latchkey/raft';
import { expect, it } from 'vitest';
import { EventQueue } from '../world/event-queue.js';
import { Random } from '../world/random.js';
import { SimulatedProcess } from '../world/simulated-process.js';
import { SimulatedNetwork } from './simulated-network.js';

const [N1, N2] = [nodeId('n1'), nodeId('n2')];
const ignore = () => undefined;

async function deliveries(bandwidth: { bytesPerMs?: number }, isReplaced: boolean): Promise<number> {
  const queue = new EventQueue();
  const links = { latencyMs: () => 1, dropRate: 0, duplicateRate: 0, reorders: false, ...bandwidth };
  let count = 0;
  const network = new SimulatedNetwork([N1, N2], {
    queue,
    random: new Random(1, 'network'),
    behaviour: () => ({ ...links, connectDelayMs: () => 1, silenceTimeoutMs: 1_000, deliversStale: true }),
    onSent: ignore,
    onDelivered: () => void (count += 1),
  });
  const transportOf = (node: typeof N1) => network.transport(node, new SimulatedProcess(ignore, ignore));
  const sender = transportOf(N1);
  for (const transport of [sender, transportOf(N2)])
    await transport.start({ onMessage: ignore, onPeerUp: ignore, onPeerDown: ignore });
  while (queue.runNext(Infinity));

  sender.send(N2, { type: 'raft', message: { type: 'readIndexRequest', term: term(1), readId: readId(1) } });
  if (isReplaced) network.replaceMachine(N1);
  while (queue.runNext(Infinity));
  return count;
}

// Profiles without store identities rely on this. Only those identities tell a late message of the old store from one of the new.
it.each([{}, { bytesPerMs: 1 }])('drops what a replaced machine has sent, on a link with %j', async (bandwidth) => {
  expect([await deliveries(bandwidth, false), await deliveries(bandwidth, true)]).toEqual([1, 0]);
});
