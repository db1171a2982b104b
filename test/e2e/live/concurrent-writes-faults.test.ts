// Writes that a reader rejects together, while links are slow, notices get lost and the leader changes.
import { nodeId } from '@latchkey/raft';
import type { PeerMessage } from '@latchkey/replica';
import type { Latchkey } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import type { z } from 'zod';
import { seededRandom } from '../../../libs/raft/src/random-source.js';
import { Fleet, gate, Limits } from './fleet.js';
import { slowLinks } from './slow-links.js';

const SEEDS = Array.from({ length: 24 }, (_, at) => at + 1);
const ROUNDS = 6;

/** Of the keys `a1` and `b1`, only one may be set; and so on for each number. */
const exclusive = Limits.refine(
  (value) => !Object.keys(value).some((key) => key.startsWith('a') && `b${key.slice(1)}` in value),
  'both are set',
);

const isOrderNotice = (message: PeerMessage) =>
  message.type === 'leaderResponse' && Buffer.from(message.body).includes('"write');

/** Each node has a writer. The reader is on the first leader, whose messages no test delays, so it is never silent. */
async function start(validate: z.ZodType<Limits> = exclusive) {
  const links = slowLinks();
  const fleet = await Fleet.start({ nodes: 3 });
  const clients = new Map<string, Latchkey>();
  const rejected: unknown[] = [];
  for (const node of fleet.cluster.nodeIds) clients.set(node, await fleet.connectTo(node));
  const leader = fleet.cluster.leaderId ?? '';
  const { live } = await fleet.add({ client: await fleet.connectTo(leader), validate });
  live.on('error', (error) => String(error).includes('both are set') && rejected.push(String(error)));
  const [one = '', other = ''] = fleet.cluster.nodeIds.filter((each) => each !== leader);
  const set = (node: string, key: string) =>
    (clients.get(node) ?? expect.fail())
      .config('app')
      .set(`limits/${key}`, 1)
      .then(
        () => 'stored',
        ({ code }) => code,
      );
  /** Delays all that the node sends, from its next proposal on. */
  const holdProposalOf = (node: string) => {
    let hasBegun = false;
    links.hold((_to, from, { type }) => from === node && (hasBegun ||= type === 'forwardProposals'));
  };
  const transferTo = (node: string) => {
    const { replica } = Reflect.get(fleet.cluster, 'requireLeader').call(fleet.cluster, 'transfer');
    return replica.transferLeadership(nodeId(node));
  };
  return { links, fleet, leader, one, other, transferTo, rejected, set, holdProposalOf };
}

it('a write that takes seconds to reach the leader is not forgotten', async () => {
  const { links, fleet, leader, one, rejected, set, holdProposalOf } = await start();
  holdProposalOf(one);
  const first = set(one, 'a1');
  await fleet.pass(3_050);
  const second = set(leader, 'b1');
  await fleet.pass(300);
  links.release();
  expect([await fleet.finish(Promise.all([first, second])), rejected]).toEqual([['stored', 'STRICT_REFUSED'], []]);
});

it('a write that the former leader has ordered is checked again', async () => {
  const { links, fleet, one, other, transferTo, rejected, set, holdProposalOf } = await start();
  links.drop((to, _from, message) => to === other && isOrderNotice(message));
  holdProposalOf(one);
  const first = set(one, 'a1');
  await fleet.pass();
  await fleet.finish(transferTo(other));
  const second = await fleet.finish(set(other, 'b1'));
  links.release();
  expect([await fleet.finish(first), second, rejected]).toEqual(['STRICT_REFUSED', 'stored', []]);
});

it('a write meets one whose notices its node has lost', async () => {
  const { links, fleet, one, other, rejected, set, holdProposalOf } = await start();
  let isLossy = true;
  links.drop((to, _from, message) => isLossy && to === other && isOrderNotice(message));
  holdProposalOf(one);
  const first = set(one, 'a1');
  await fleet.pass();
  isLossy = false;
  const second = await fleet.finish(set(other, 'b1'));
  links.release();
  expect([await fleet.finish(first), second, rejected]).toEqual(['stored', 'STRICT_REFUSED', []]);
});

it('a write is checked again if its node has not heard of one that was stored meanwhile', async () => {
  const { links, fleet, leader, other, rejected, set } = await start();
  // Keeps the first write waiting.
  await fleet.add({ validate: Limits.refine(async ({ a1 }) => !a1 || gate().passed) });
  const first = set(other, 'a1');
  await fleet.pass();
  links.drop((to, _from, message) => to === other && isOrderNotice(message));
  const second = await fleet.finish(set(leader, 'b1'));
  links.release();
  expect([await fleet.finish(first), second, rejected]).toEqual(['STRICT_REFUSED', 'stored', []]);
});

it("a write is not stored before another node's write that it needs", async () => {
  const needsA = Limits.refine(({ a1, b1 }) => !b1 || a1, 'both are set or none');
  const { links, fleet, leader, one, rejected, set, holdProposalOf } = await start(needsA);
  holdProposalOf(one);
  const first = set(one, 'a1');
  await fleet.pass();
  const second = await fleet.finish(set(leader, 'b1'));
  links.release();
  expect([await fleet.finish(first), second, rejected]).toEqual(['stored', 'STRICT_REFUSED', []]);
});

it('a write of a node that is cut off holds up no other for long', async () => {
  const { fleet, leader, one, set, holdProposalOf } = await start();
  holdProposalOf(one);
  void set(one, 'a1');
  await fleet.pass();
  await fleet.cluster.partition([one]);
  await fleet.pass(1_100);
  expect(await fleet.finish(set(leader, 'b1'))).toBe('stored');
});

it.each([0, 4_000])('a write waits for a reader whose node hangs, and is cut off for %i ms', async (cutOffMs) => {
  const { links, fleet, leader, other, set } = await start(Limits);
  await fleet.add({ client: await fleet.connectTo(other), layers: ['team', 'app'], validate: exclusive });
  await fleet.finish(set(leader, 'a1'));
  await fleet.pass(6_000);
  if (cutOffMs === 0) links.hold((to, from) => to === other || from === other);
  else await fleet.cluster.partition([other]);
  const write = set(leader, 'b1');
  await fleet.pass(Math.max(2_000, cutOffMs));
  links.release();
  await fleet.finish(fleet.cluster.heal());
  expect(await fleet.finish(write)).toBe('STRICT_REFUSED');
});

it.each(SEEDS)('never stores both of two such writes, in history %i', async (seed) => {
  const random = seededRandom(seed, 'concurrent writes');
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] ?? expect.fail();
  const { links, fleet, leader, transferTo, rejected, set, holdProposalOf } = await start();
  const { nodeIds } = fleet.cluster;
  const outcomes: string[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const [one, other] = [pick(nodeIds), pick(nodeIds)];
    const lossRate = pick([0, 0.2, 0.5]);
    links.drop((_to, _from, message) => isOrderNotice(message) && random() < lossRate);
    if (one !== leader) holdProposalOf(one);
    const writes = [set(one, `a${round}`)];
    await fleet.pass(pick([0, 20, 3_050]));
    if (pick([true, false]) && fleet.cluster.leaderId !== null) {
      void transferTo(pick(nodeIds)).catch(() => null);
      await fleet.pass(pick([0, 100]));
    }
    writes.push(set(other, `b${round}`));
    await fleet.pass(pick([0, 100, 300]));
    links.release();
    outcomes.push(...(await fleet.finish(Promise.all(writes))));
    await fleet.pass(2_500);
  }
  expect([rejected, await fleet.states()]).toEqual([[], ['current']]);
  expect(outcomes.filter((each) => each === 'stored').length).toBeGreaterThanOrEqual(ROUNDS - 1);
});
