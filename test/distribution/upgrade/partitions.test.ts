// Groups with members on the released SDK and on this one.
import { afterAll, beforeAll, it, type TestContext } from 'vitest';
import { connect } from '@latchkey/sdk';
import { statusOf } from '../../../apps/sdk/src/test-support/group-status.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleasedSdk } from './released-build.js';

const OPTIONS = { count: 4, settleMs: 0, logger: { warn() {}, error() {} } };

let cluster: ServerCluster;
beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** The first member of a group coordinates it. */
async function join({ task, expect, onTestFinished }: TestContext, build: string, isBroken = false) {
  const sdk = build === 'old' ? await importReleasedSdk() : { connect };
  const client = await sdk.connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000 });
  onTestFinished(() => client.close());
  const calls: string[] = [];
  const group = await client.partitions(task.id, OPTIONS).join(({ name }) => {
    calls.push(name);
    if (isBroken) throw new Error('no database');
  });
  await expect.poll(() => calls.length).toBeGreaterThan(0);
  return { group, calls };
}

it.concurrent.for([
  ['new', 'old'],
  ['old', 'new'],
] as const)(
  'takes the partitions from a broken %s member under the %s coordinator',
  async ([newcomer, oldest], context) => {
    const { expect, task } = context;
    const healthy = await join(context, oldest);
    const broken = await join(context, newcomer, true);
    await expect.poll(() => healthy.calls).toHaveLength(6);
    await using operator = await connect({ endpoints: cluster.endpoints });
    await expect.poll(async () => (await statusOf(operator, task.id)).counts).toEqual({ running: 4 });
    await expect
      .poll(() => operator.kv.range({ prefix: `partitions/${task.id}/failures/` }))
      .toMatchObject({ count: 0 });
    expect([healthy.group.owned.length, healthy.calls.length, new Set(broken.calls).size]).toEqual([4, 6, 2]);
  },
);

it.concurrent('clears the failures of partitions that run on an old member', async (context) => {
  const { expect, task } = context;
  await join(context, 'new', true);
  const healthy = await join(context, 'old');
  await expect.poll(() => healthy.group.owned).toHaveLength(4);
  await using operator = await connect({ endpoints: cluster.endpoints });
  await expect.poll(async () => (await statusOf(operator, task.id)).counts).toEqual({ running: 4 });
});

it.concurrent('moves a partition to and from an old member', async (context) => {
  const { expect } = context;
  const [first, { group }] = [await join(context, 'old'), await join(context, 'new')];
  await expect.poll(() => first.group.owned).toHaveLength(2);
  const [taken = ''] = first.group.owned;
  await group.move(taken);
  await expect.poll(() => group.owned).toContain(taken);
  await first.group.leave();
  await expect.poll(() => group.owned).toHaveLength(4);
  const old = await join(context, 'old');
  await expect.poll(() => old.group.owned).toHaveLength(2);
  const [name = ''] = group.owned;
  for (const next of [old.group, group]) {
    await group.move(name);
    await expect.poll(() => next.owned).toContain(name);
  }
});
