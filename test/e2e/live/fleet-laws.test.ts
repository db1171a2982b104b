// Generated histories of a small fleet. Acceptances travel with renewals, which must cost no truth: not of the status, not of
// `staleMs`, and not of a session.
import { nodeId } from '@latchkey/raft';
import type { ConfigClient, Latchkey, LiveConfig } from '@latchkey/sdk';
import { leaseId } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { PROOF_LASTS_MS } from '../../../apps/sdk/src/config/live/freshness.js';
import { seededRandom } from '../../../libs/raft/src/random-source.js';
import { ADMIN, ServiceCluster } from '../../support/service-cluster.js';

const NODES = ['n1', 'n2', 'n3'];
const STEPS = 25;
/** Clients have left a node without a leader by then, and have caught up. */
const RECOVERY_MS = 8_000;

type Limits = { readonly max: number };
type Replica = {
  readonly client: Latchkey;
  readonly live: LiveConfig<Limits>;
  readonly lease: string;
  readonly lock: AbortSignal;
  readonly rejects: (max: number) => boolean;
};

class World {
  readonly replicas: Replica[] = [];
  readonly writes: { readonly max: number; readonly revision: number; readonly atMs: number }[] = [];
  private count = 0;

  constructor(
    readonly cluster: ServiceCluster,
    private readonly config: ConfigClient,
    readonly pick: <Item>(items: readonly Item[]) => Item,
  ) {}

  async add(): Promise<void> {
    const { cluster, pick } = this;
    const first = pick(NODES);
    const client = await cluster.connect([first, ...NODES.filter((each) => each !== first)]);
    const [start, every, applyMs] = [this.writes.length, pick([3, 4, Infinity]), pick([0, 0, 700])];
    const rejects = (max: number): boolean => max > start && max % every === 0;
    const validate = z.object({ max: z.number().refine((max) => !rejects(max)) });
    const apply = (): unknown => applyMs > 0 && new Promise<void>((done) => cluster.clock.setTimer(applyMs, done));
    const live = await cluster.settle(client.config('app').live<Limits>('limits', { validate, apply }));
    live.on('error', () => undefined);
    const lock = pick([true, false]) ? await cluster.settle(client.lock(`own/${(this.count += 1)}`).acquire()) : null;
    const lease: string = Object(client).core.session.id;
    this.replicas.push({ client, live, lease, lock: lock?.signal ?? AbortSignal.abort(), rejects });
  }

  async write(): Promise<void> {
    const max = this.writes.length + 1;
    const { revision } = await this.cluster.settle(this.config.set('limits/max', max, { force: true }));
    this.writes.push({ max, revision, atMs: this.cluster.clock.nowMs() });
  }

  /** Meanwhile, no replica may claim a value or a lock that it does not have. */
  async pass(durationMs: number): Promise<void> {
    const { clock, all } = this.cluster;
    for (let passedMs = 0; passedMs < durationMs; passedMs += 250) {
      await clock.advance(250);
      const due = this.writes.findLast(({ atMs }) => atMs <= clock.nowMs() - PROOF_LASTS_MS)?.max ?? 0;
      for (const { live, lease, lock } of this.replicas) {
        if (live.staleMs === 0) expect(live.value.max).toBeGreaterThanOrEqual(due);
        if (!lock.aborted) expect(all.some(({ node }) => node.state.reader.lease(leaseId(lease)))).toBe(true);
      }
    }
  }

  async checkStatus(ask: boolean): Promise<void> {
    const { max } = this.writes.at(-1) ?? expect.fail('nothing is written');
    await this.cluster.clock.advance(0);
    const hadIt = this.replicas.map(({ live }) => live.value.max === max);
    const { instances } = await this.cluster.settle(this.config.status({ ask }));
    for (const [at, { live, lease, rejects }] of this.replicas.entries()) {
      const state = instances.find((each) => each.lease === lease)?.state;
      if (live.value.max !== max) expect(['behind', 'rejected']).toContain(state);
      if (ask && hadIt[at] === true) expect(state).toBe('current');
      if (rejects(max) && live.value.max === max - 1) expect(state).toBe('rejected');
    }
  }

  async checkWait(): Promise<void> {
    await this.pass(1_500);
    await this.write();
    const { max, revision, atMs } = this.writes.at(-1) ?? expect.fail('nothing is written');
    const outcome = await this.cluster.settle(
      this.config.waitForInstances(revision).then(
        () => this.replicas.every(({ live }) => live.value.max === max),
        ({ problem }) => problem,
      ),
    );
    expect(outcome).toBe(this.replicas.some(({ rejects }) => rejects(max)) ? 'rejected' : true);
    // The slowest hook, and one pause between two polls.
    expect(this.cluster.clock.nowMs() - atMs).toBeLessThan(1_200);
  }
}

const ACTIONS: Record<string, (world: World) => Promise<unknown>> = {
  write: async (world) => {
    await world.pass(750);
    await world.write();
    await world.checkStatus(world.pick([true, false]));
  },
  wait: (world) => world.checkWait(),
  status: (world) => world.checkStatus(true),
  idle: (world) => world.pass(world.pick([250, 2_000, 6_000])),
  deploy: async (world) => {
    await world.add();
    await world.cluster.settle(Promise.resolve(world.replicas.shift()?.client.close()));
  },
  transfer: async ({ cluster, pick }) => {
    await cluster.settle(cluster.at('n1').administration.transferLeadership(nodeId(pick(NODES)), ADMIN));
    await cluster.clock.advance(1_000);
  },
  // As in a takeover, no node remembers anything.
  restartAll: async (world) => {
    await world.pass(1_500);
    for (const id of NODES) await world.cluster.restart(id);
    await world.checkStatus(true);
    await world.pass(2_000);
  },
  isolate: async (world) => {
    world.cluster.isolate(world.pick(NODES));
    await Promise.all([world.write(), world.pass(RECOVERY_MS)]);
    world.cluster.network.heal();
    await world.pass(2_000);
  },
};

it.each([1, 2, 3, 4])('the status, staleMs and sessions stay true in history %i', async (seed) => {
  const random = seededRandom(seed, 'fleet');
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] ?? expect.fail();
  const cluster = await new ServiceCluster({ gathersRequests: true }, 'manual').start();
  const world = new World(cluster, (await cluster.connect(NODES)).config('app'), pick);
  await world.write();
  while (world.replicas.length < 5) await world.add();
  const held = (): readonly Replica[] => world.replicas.filter(({ lock }) => !lock.aborted);
  for (let step = 0; step < STEPS; step += 1) {
    const [name, act] = pick(Object.entries(ACTIONS));
    const before = held();
    await act(world).catch((cause: unknown) => Promise.reject(new Error(`step ${step}, ${name}`, { cause })));
    expect(held()).toEqual(expect.arrayContaining(before.filter((each) => world.replicas.includes(each))));
  }
});
