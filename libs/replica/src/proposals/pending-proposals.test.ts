import { nodeId, term } from '@latchkey/raft';
import { expect, it } from 'vitest';
import { PendingProposals, type PendingProposal } from './pending-proposals.js';

function withForwarded() {
  const pending = new PendingProposals<string>(1_000);
  const route = { leaderId: nodeId('n2'), term: term(2) };
  const fields = { sequence: 1, count: 1, envelope: new Uint8Array(30), startedAtMs: 0, route };
  const proposal: PendingProposal<string> = Object({ ...fields, resolve: () => undefined });
  pending.add(proposal);
  pending.forwarded(proposal);
  return { pending, proposal };
}

it('keeps a renamed proposal once, and no longer counts it as forwarded', () => {
  const { pending, proposal } = withForwarded();
  pending.rename(proposal, 2, proposal.envelope);
  expect([pending.sent(() => true), pending.forwardedBytes]).toEqual([[proposal], 0]);
});

it('forgets a proposal that has its outcome', () => {
  const { pending } = withForwarded();
  pending.resolve(1, 'done');
  expect([pending.find(1), pending.size]).toEqual([undefined, 0]);
});
