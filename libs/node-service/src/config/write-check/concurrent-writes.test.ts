import { nodeId } from '@latchkey/raft';
import type { Reader } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { ConcurrentWrites } from './concurrent-writes.js';
import { WriteOrder } from './write-order.js';

const APP = 'config/app/';
const VIEW: Reader = Object({ prefixes: [APP], path: '', isLayered: false });

function started() {
  const [clock, self] = [new VirtualClock(), nodeId('n1')];
  const peers = Object({ onNotice: () => undefined, of: () => null });
  const parts = {
    nodeId: self,
    clock,
    peers,
    connectedPeers: () => [],
    leadership: () => ({ currentTerm: 1, leaderId: self }),
  };
  const atOnce = async () => undefined;
  return {
    clock,
    writes: new ConcurrentWrites(new WriteOrder({ ...parts, readBarrier: atOnce, commitAll: atOnce }), clock),
  };
}

it('asks about a write on top of an earlier one that still waits for its own answer', async () => {
  const { clock, writes } = started();
  const turns = ['a', 'b', 'c'].map((name) =>
    writes.turnOf({}, new Map([[APP, new Map([[name, new Uint8Array()]])]]), [VIEW]),
  );
  const asked: string[] = [];
  for (const turn of turns) {
    void turn.decide((layers) => new Promise(() => asked.push([...(layers.get(APP)?.keys() ?? [])].join(''))));
    await clock.advance(0);
  }
  expect(asked).toEqual(['ab', 'abc']);
});

it('refuses a write that is too large to ask about with the unstored ones, until these have ended', async () => {
  const { writes } = started();
  const proposal = {};
  const turnOf = (name: string) =>
    writes.turnOf(proposal, new Map([[APP, new Map([[name, new Uint8Array(1024 * 1024)]])]]), [VIEW]);
  for (const name of ['a', 'b']) expect(await turnOf(name).decide(async () => null)).toBeNull();

  expect(turnOf('c').withOthers).toThrow('nothing was written, retry later');
  writes.ended(proposal);
  expect([...(turnOf('c').withOthers().get(APP)?.keys() ?? [])]).toEqual(['c']);
});
