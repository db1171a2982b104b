// Laws: what keeps an application from working is on the list, and a healthy application has an empty one.
import { atOnce } from '@latchkey/scheduler';
import { ANONYMOUS } from '@latchkey/node-service';
import { leaseId } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { chances } from '../../support/chances.js';
import { environmentNumber } from '../../support/environment-number.js';
import { ServiceCluster } from '../../support/service-cluster.js';
import { Fleet, NODES } from './fleet.js';
import { Model } from './model.js';

const FIRST_SEED = environmentNumber('PROBLEM_FIRST_SEED', 1);
const SEEDS = Array.from({ length: environmentNumber('PROBLEM_SEEDS', 3) }, (_, index) => FIRST_SEED + index);
const RUN_MS = 420_000;
const LOOK_MS = 2_500;
/** What a node has counted may begin again when it starts, and after an outage. */
const RELEARN_MS = 65_000;

type Outcome = { readonly violations: readonly string[]; readonly listed: ReadonlySet<string> };

async function run(seed: number, hasIncidents: boolean, longHolds = ['long/']): Promise<Outcome> {
  vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const cluster = await new ServiceCluster({ longHolds }, 'manual').start();
  const { clock } = cluster;
  const chance = chances(-seed);
  const model = new Model(() => clock.nowMs());
  const fleet = new Fleet(cluster, model, { seed, hasIncidents });
  const knowsAllAtMs = new Map(NODES.map((id) => [id, clock.nowMs() + RELEARN_MS]));
  const [violations, listed] = [new Array<string>(), new Set<string>()];
  const pass = async (durationMs: number): Promise<void> => {
    for (const endMs = clock.nowMs() + durationMs; clock.nowMs() < endMs;) {
      await clock.advance(LOOK_MS);
      const { must, may } = model.expectation();
      for (const id of NODES) {
        const { findings, gaps } = atOnce(cluster.at(id).problems.find());
        const names = findings.map(({ kind, name }) => `${kind} ${name}`);
        const report = (text: string): void => void violations.push(`${text} on ${id} at ${clock.nowMs()} ms`);
        const isKnowing = clock.nowMs() >= (knowsAllAtMs.get(id) ?? 0);
        for (const name of names) listed.add(name);
        // A node that is cut off keeps its last state, and says so.
        if (gaps.length === 0) for (const name of names) if (!may.includes(name)) report(`false alarm: ${name}`);
        if (isKnowing && gaps.length === 0)
          for (const name of must) if (!names.includes(name)) report(`missed: ${name}`);
        if (isKnowing && gaps.length > 0 && cluster.at(id).node.isReady) report(`incomplete: ${gaps.join()}`);
      }
    }
  };
  const restart = async (): Promise<void> => {
    const id = NODES[chance(3)] as string;
    await cluster.restart(id);
    cluster.at(id).problems.start();
    knowsAllAtMs.set(id, clock.nowMs() + RELEARN_MS);
  };
  const outage = async (): Promise<void> => {
    for (const id of NODES) cluster.isolate(id);
    for (const id of NODES) knowsAllAtMs.set(id, Infinity);
    await pass(20_000 + chance(70_000));
    cluster.network.heal();
    for (const id of NODES) knowsAllAtMs.set(id, clock.nowMs() + RELEARN_MS);
  };
  const deploy = (): Promise<void> => fleet.deploy();
  for (const service of cluster.all) service.problems.start();
  await fleet.start();
  // An outage ends every hold, which would leave little to find in a run with incidents.
  const events = [deploy, deploy, restart, hasIncidents ? deploy : outage];
  while (clock.nowMs() < RUN_MS) {
    await pass(20_000 + chance(60_000));
    await events[chance(events.length)]?.();
  }
  return { violations, listed };
}

describe('the list of problems, in generated fleets', { timeout: 120_000 }, () => {
  it.each(SEEDS)('stays empty through contention, deploys, roll-outs, restarts and outages, seed %i', async (seed) => {
    expect(await run(seed, false)).toEqual({ violations: [], listed: new Set() });
  });

  it.each(SEEDS)('has on every node what the applications suffer from, and nothing else, seed %i', async (seed) => {
    const { violations, listed } = await run(seed, true);
    expect(violations.slice(0, 5)).toEqual([]);
    expect(listed.size).toBeGreaterThan(0);
  });

  it('differs from the model if the nodes exempt the wrong locks', async () => {
    const { violations } = await run(1, true, ['a', 'b', 'c', 'pool', 'own/']);
    expect(violations).toContainEqual(expect.stringMatching(/^false alarm: lock long\/leader/));
    expect(violations).toContainEqual(expect.stringMatching(/^missed: lock/));
  });
});

it('does not blame a hold for the minute of an outage, and says so until it can tell', async () => {
  const cluster = await new ServiceCluster({}, 'manual').start();
  const { problems } = cluster.at('n1');
  problems.start();
  // No client renews these leases, so the holder is one that has died in the outage.
  const leases = [leaseId('000000000000000a'), leaseId('000000000000000b')];
  await cluster.propose(leases.map((id) => ({ type: 'leaseGrant', leaseId: id, ttlMs: 10_000 })));
  for (const lease of leases) cluster.send('n1', ANONYMOUS, { op: 'acquire', space: 'locks', name: 'a', lease });
  await cluster.clock.advance(100);
  for (const id of NODES) cluster.isolate(id);
  await cluster.clock.advance(70_000);
  cluster.network.heal();
  await cluster.clock.advance(5_000);
  expect(atOnce(problems.find())).toMatchObject({ findings: [], gaps: [expect.stringContaining('outage')] });
  await cluster.clock.advance(10_000);
  expect(atOnce(problems.find())).toMatchObject({ findings: [], gaps: [] });
});
