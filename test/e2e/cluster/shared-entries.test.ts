import { key, leaseId, prefixRange, type Command } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { ADMIN, ADMIN_TOKEN, ServiceCluster } from '../../support/service-cluster.js';
import { ElectionTerms } from '../../../libs/node-service/src/monitoring/browse/election-terms.js';
import { MAX_GROUP_BATCHES, Proposer } from '../../../libs/node-service/src/cluster/log/proposer.js';
import { REPLICA_LIMITS } from '../../../libs/node-service/src/cluster/replica-options.js';

const PUT = { leaseId: null, expectedModRevision: null, wantPrevious: false, keepValue: false, keepLease: false };
const LEASE = leaseId('1000000000000001');
const GRANT: Command = { type: 'leaseGrant', leaseId: LEASE, ttlMs: 60_000 };
const put = (name = 'a', size = 1): Command => ({ ...PUT, type: 'put', key: key(name), value: new Uint8Array(size) });
const puts = (count: number, size = 1) => Array.from({ length: count }, () => put('a', size));

async function start(options: ConstructorParameters<typeof ServiceCluster>[0] = {}, id = 'n1') {
  const cluster = await new ServiceCluster(options).start();
  const { node } = cluster.at(id);
  const proposer = new Proposer(() => node.serving, node.clusterVersion);
  const commandsPerEntry: number[] = [];
  node.state.onApply(({ outcomes }) => void commandsPerEntry.push(outcomes.length));
  const proposeEach = (commands: readonly Command[]) =>
    cluster.settle(Promise.all(commands.map((command) => proposer.propose([command]))));
  return { cluster, node, proposer, commandsPerEntry, proposeEach };
}

describe('the writes of one turn', () => {
  it.each(['n1', 'n2'])('share an entry across the connections of %s, and each gets its own response', async (id) => {
    const { cluster, commandsPerEntry } = await start({}, id);
    const write = { op: 'put', key: 'a', value: Buffer.of(1) } as const;
    expect(await cluster.codes(id, ADMIN, write, { ...write, ifRevision: 0 }, write)).toEqual([
      'ok',
      'REVISION_MISMATCH',
      'ok',
    ]);
    expect(commandsPerEntry).toEqual([3]);
  });

  it('keep their order around one that needs its own entry', async () => {
    const { proposeEach, commandsPerEntry } = await start();
    const deleteAll: Command = {
      type: 'delete',
      range: prefixRange(''),
      expectedModRevision: null,
      wantPrevious: false,
    };
    const results = await proposeEach([...puts(2), GRANT, put(), put('large', 70_000), ...puts(2), deleteAll, put()]);
    expect(results).toMatchObject([2, 3, 3, 4, 5, 6, 7, 8, 9].map((revision) => ({ outcomes: [{ revision }] })));
    expect(commandsPerEntry).toEqual([2, 1, 1, 1, 2, 1, 1]);
  });

  it('fill an entry up to a number and a size', async () => {
    const { proposeEach, commandsPerEntry } = await start();
    await proposeEach(puts(MAX_GROUP_BATCHES + 2));
    await proposeEach(puts(5, 20_000));
    expect(commandsPerEntry).toEqual([MAX_GROUP_BATCHES, 2, 3, 2]);
  });

  it("are each authorized by their own credential, not by their neighbour's", async () => {
    const { cluster, proposer, commandsPerEntry } = await start({ bootstrapToken: ADMIN_TOKEN });
    const narrow = await cluster.settle(
      cluster.issue('narrow', [{ permission: 'write', resource: 'config', name: 'x' }]),
    );
    const origins = [ADMIN, narrow, ADMIN, null].map((caller) =>
      caller === null ? undefined : cluster.at('n1').access.originOf(caller),
    );
    const results = await cluster.settle(Promise.all(origins.map((origin) => proposer.propose([put()], origin))));
    expect(results.flatMap(({ outcomes }) => outcomes)).toMatchObject([
      { type: 'put' },
      { code: 'PERMISSION_DENIED' },
      { type: 'put' },
      { code: 'UNAUTHENTICATED' },
    ]);
    expect(commandsPerEntry.at(-1)).toBe(4);
  });

  it('all fail if their entry does', async () => {
    const { cluster, node, proposer } = await start();
    await cluster.settle(node.stop());
    const results = await cluster.settle(Promise.allSettled(puts(2).map((command) => proposer.propose([command]))));
    expect(results).toMatchObject([{ reason: { code: 'SHUTTING_DOWN' } }, { reason: { code: 'SHUTTING_DOWN' } }]);
  });

  it('each count towards the limit of pending proposals', async () => {
    const { cluster, node, proposer } = await start();
    cluster.isolate('n1');
    node.replica.propose(new Uint8Array(1), { count: REPLICA_LIMITS.maxPendingProposals - 2 }).catch(() => undefined);
    for (const command of puts(2)) proposer.propose([command]).catch(() => undefined);
    await expect(cluster.settle(proposer.propose([GRANT]))).rejects.toMatchObject({ code: 'OVERLOADED' });
  });

  it("do not turn a leader's removal into a resignation", async () => {
    const { node, proposeEach, commandsPerEntry } = await start();
    const terms = new ElectionTerms();
    node.state.onApply((result, atMs) => terms.applied(result, atMs));
    const entry = (name: string) => ({ space: 'elections', name, leaseId: LEASE }) as const;
    const campaign = (name: string): Command => ({
      ...entry(name),
      type: 'queueEnter',
      wait: true,
      value: Buffer.of(),
    });
    await proposeEach([GRANT, campaign('a'), campaign('b')]);
    await proposeEach([put(`elections/a/${LEASE}`), { ...entry('b'), type: 'queueLeave', onlyIfWaiting: false }]);
    expect(commandsPerEntry.at(-1)).toBe(2);
    expect([...terms.finished('a'), ...terms.finished('b')]).toMatchObject([
      { endReason: 'forced' },
      { endReason: 'released' },
    ]);
  });
});
