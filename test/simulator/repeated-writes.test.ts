import { describe, expect, it } from 'vitest';
import { pause } from './faults/node-faults.js';
import type { SimulatedNode } from './node/simulated-node.js';
import { Cluster } from './test-support/cluster.js';
import { Random } from './world/random.js';

const SEEDS = Array.from({ length: Number(process.env['SLOW_NETWORK_SEEDS'] ?? 4) }, (_, index) => index + 1);
const LARGE_BYTES = 512 * 1024;
/** A repeat that is no larger goes into the log as it is. */
const UNEXAMINED_BYTES = 64 * 1024;
/** 1 Mbit/s. */
const NARROW_BYTES_PER_MS = 125;
const CROSSING_MS = LARGE_BYTES / NARROW_BYTES_PER_MS;

const FAULTS: Record<string, (cluster: Cluster, leader: SimulatedNode) => void> = {
  'is killed': (_cluster, leader) => leader.crash({ peersLearn: true }),
  'loses its power': (cluster, leader) => {
    leader.crash({ peersLearn: false });
    for (const node of cluster.world.nodes) cluster.block(leader, node);
  },
  'is frozen, while its kernel goes on sending': ({ world }, leader) =>
    pause(world, leader, { durationMs: 600_000, freezesClock: false }),
  'is stopped': (_cluster, leader) => leader.stop(() => undefined),
  "loses its clients' connections": (_cluster, leader) => {
    for (const client of leader.incarnation?.clients ?? []) client.nodeGone(true);
  },
};

describe.each(SEEDS)('a large write on narrow links, seed %i', (seed) => {
  describe.each([1, 16])('in %i parts', (partCount) => {
    it.each(Object.entries(FAULTS))('enters the log once if the leader %s', async (fault, strike) => {
      const cluster = new Cluster(seed, 3);
      cluster.clientLinks = { announcing: 1 };
      const { world } = cluster;
      await cluster.pass(3_000);
      const writer = await cluster.finish(cluster.connect(world.nodes, 60_000));
      await cluster.finish(writer.kv.put('first', 'moves the client to the leader'));
      await cluster.pass(1_000);
      const { leader } = cluster;
      const logs = world.nodes
        .filter((node) => node !== leader)
        .map(({ incarnation }) => {
          const log = { copies: 0 };
          incarnation?.service.events.onPersisted(({ byteCount }) => (log.copies += byteCount / LARGE_BYTES));
          return log;
        });

      world.behaviour = { ...world.behaviour, bytesPerMs: NARROW_BYTES_PER_MS };
      const written: Promise<unknown>[] = [];
      for (let part = 0; part < partCount; part += 1) {
        written.push(writer.kv.put(`part-${part}`, new Uint8Array(LARGE_BYTES / partCount)));
        await cluster.pass(5);
      }
      await cluster.pass(new Random(seed, fault).between(0, CROSSING_MS));
      strike(cluster, leader);
      await cluster.finish(Promise.all(written));
      await cluster.pass(20_000);

      const copies = Math.max(...logs.map((log) => log.copies));
      expect(copies).toBeGreaterThanOrEqual(1);
      expect(copies).toBeLessThan(1.01 + (partCount === 1 ? 0 : UNEXAMINED_BYTES / LARGE_BYTES));
      for (let part = 0; part < partCount; part += 1)
        expect(await cluster.finish(writer.kv.get(`part-${part}`))).toMatchObject({ version: 1 });
    });
  });
});

describe.each(SEEDS)('a large write to a leader that is replaced before it commits, seed %i', (seed) => {
  it.each(['the leader', 'every node'])('stays ahead of the next write of a client that knows %s', async (known) => {
    const cluster = new Cluster(seed, 3);
    cluster.clientLinks = { announcing: 1 };
    const { world } = cluster;
    await cluster.pass(3_000);
    const { leader } = cluster;
    const client = await cluster.finish(cluster.connect(known === 'the leader' ? [leader] : world.nodes));
    await cluster.finish(client.kv.put('document', 'first'));
    await cluster.pass(500);
    const setCut = (isCut: boolean): void => {
      for (const { id } of world.nodes.filter((node) => node !== leader)) {
        world.network.setBlocked({ from: leader.id, to: id }, isCut, 'never');
        world.network.setBlocked({ from: id, to: leader.id }, isCut, 'never');
      }
    };

    setCut(true);
    const written = client.kv.put('document', new Uint8Array(UNEXAMINED_BYTES + 1));
    await cluster.pass(5);
    const deleted = client.kv.delete('document');
    await cluster.pass(new Random(seed, 'cut').between(1_500, 3_500));
    setCut(false);
    await cluster.finish(Promise.all([written, deleted]));
    expect(await cluster.finish(client.kv.get('document'))).toBeNull();
  });
});
