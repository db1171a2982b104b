import { MAX_PENDING_REQUESTS_PER_CONNECTION, MAX_REQUESTS_PER_FRAME } from '@latchkey/contracts';
import type { RequestFrame, ResponseFrame } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import type { Connection, ConnectionListener, Connector } from '../ports/connector.js';
import { refusal } from '../test-support/fake-store.js';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { LeaseRenewer } from './lease-renewer.js';

type Response = ResponseFrame[number];

const TTL_MS = 10_000;
const ANSWER_MS = 5;
const A_MOMENT_MS = 100;

/** Renews whatever it is asked to, and is as strict as a node with who asks for too much. */
class StrictNode implements Connector {
  connections = 0;
  mostUnanswered = 0;

  constructor(private readonly clock: VirtualClock) {}

  open(_endpoint: string, listener: ConnectionListener): Connection {
    this.connections += 1;
    let unanswered = 0;
    let isOpen = true;
    const answer = ([, , requests]: RequestFrame): void => {
      unanswered -= requests.length;
      if (isOpen) listener.responses(requests.map(([id]) => [id, 1, {}]));
    };
    const cut = (): void => {
      isOpen = false;
      listener.responses([[0, 0, refusal('INVALID_ARGUMENT')]]);
      listener.closed({ message: 'a frame with too many requests', error: null });
    };
    this.clock.defer(() => listener.opened());
    return {
      send: (frame) => {
        unanswered += frame[2].length;
        this.mostUnanswered = Math.max(this.mostUnanswered, unanswered);
        const isTooLong = frame[2].length > MAX_REQUESTS_PER_FRAME;
        this.clock.setTimer(ANSWER_MS, () => (isTooLong ? cut() : answer(frame)));
      },
      close: () => (isOpen = false),
    };
  }
}

async function renewing(leases: number): Promise<{ readonly node: StrictNode; readonly renewed: Set<string> }> {
  const clock = new VirtualClock({ isForSdk: true });
  const node = new StrictNode(clock);
  const renewed = new Set<string>();
  const renewer = new LeaseRenewer({
    endpoints: ['http://n1'],
    connector: node,
    clock,
    random: () => 0,
    renewed: (leaseId) => renewed.add(leaseId),
    gone: () => undefined,
  });
  for (let count = 0; count < leases; count += 1) renewer.keep(`lease ${count}`, TTL_MS);
  renewer.start();
  await clock.advance(A_MOMENT_MS);
  renewer.close();
  return { node, renewed };
}

describe('leases that are due together', () => {
  it('are renewed in several frames when a node takes no frame of them all', async () => {
    const leases = MAX_REQUESTS_PER_FRAME * 2 + 1;
    const { node, renewed } = await renewing(leases);
    expect(renewed.size).toBe(leases);
    expect(node.connections).toBe(1);
  });

  it('wait for the answers to others when a node would have too many to answer', async () => {
    const leases = MAX_PENDING_REQUESTS_PER_CONNECTION + 1;
    const { node, renewed } = await renewing(leases);
    expect(renewed.size).toBe(leases);
    expect(node.mostUnanswered).toBeLessThanOrEqual(MAX_PENDING_REQUESTS_PER_CONNECTION);
  });
});

/** Each node responds after its delay, and only on a connection that is still open. */
async function renewingAt(delaysMs: readonly number[], respond: (id: number) => Response = (id) => [id, 1, {}]) {
  const clock = new VirtualClock({ isForSdk: true });
  const seen = { sentAtMs: [clock.nowMs()], longestAgeMs: 0, gone: [] as string[], open: 0, mostOpen: 0 };
  const connector: Connector = {
    open(endpoint, listener) {
      let isOpen = true;
      seen.mostOpen = Math.max(seen.mostOpen, ++seen.open);
      clock.defer(() => listener.opened());
      return {
        send: ([, , requests]) =>
          void clock.setTimer(delaysMs[Number(endpoint)] ?? 0, () => {
            if (isOpen) listener.responses(requests.map(([id]) => respond(id)));
          }),
        close: () => {
          if (isOpen) seen.open -= 1;
          isOpen = false;
        },
      };
    },
  };
  const age = () => (seen.longestAgeMs = Math.max(seen.longestAgeMs, clock.nowMs() - (seen.sentAtMs.at(-1) ?? 0)));
  const renewer = new LeaseRenewer({
    endpoints: delaysMs.map((_, index) => String(index)),
    connector,
    clock,
    random: () => 0,
    renewed: (_leaseId, sentAtMs) => {
      age();
      seen.sentAtMs.push(sentAtMs);
    },
    gone: (leaseId) => seen.gone.push(leaseId),
  });
  renewer.keep('lease', TTL_MS);
  renewer.start();
  await clock.advance(5 * TTL_MS);
  age();
  renewer.close();
  return seen;
}

describe('a renewal that takes longer than the SDK waits for one node', () => {
  const NEVER = 100 * TTL_MS;

  it.each([
    ['one slow node', [3_000]],
    ['a node that takes half of the TTL', [5_000]],
    ['slow nodes', [4_000, 3_000, 2_000]],
    ['a slow node and a quick one', [3_000, 5]],
    ['two hung nodes and a quick one', [NEVER, NEVER, 5]],
  ])('keeps the lease with %s', async (_, delaysMs) => {
    const { sentAtMs, longestAgeMs, mostOpen, open } = await renewingAt(delaysMs);
    expect(longestAgeMs).toBeLessThan(0.9 * TTL_MS);
    expect(sentAtMs).toEqual(sentAtMs.toSorted((one, other) => one - other));
    // Three that owe responses, the current one and its replacement.
    expect(mostOpen).toBeLessThanOrEqual(5);
    expect(open).toBe(0);
  });

  it('counts from when it was sent', async () => {
    const [start = 0, first] = (await renewingAt([3_000])).sentAtMs;
    expect(first).toBe(start);
  });

  it('does not count if it is refused', async () => {
    const { sentAtMs, gone } = await renewingAt([3_000], (id) => [id, 0, refusal('LEASE_NOT_FOUND')]);
    expect(sentAtMs).toHaveLength(1);
    expect(gone).toEqual(['lease']);
  });
});
