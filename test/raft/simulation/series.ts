import { hasSingleIncidents, planFor, type PlanOptions } from '../../simulator/plan.js';
import { poolingOf } from '../../simulator/standbys/pooling.js';
import { hasSlowDatabase } from '../../simulator/standbys/slow-incidents.js';
import { hasHazards, hasLargeStore, lacksNetwork, repeatsOneIncident } from '../../simulator/standbys/standbys.js';

/** What a seed decides before its run starts. A change of the product's timing leaves that as it is. */
type Trait = (seed: number) => boolean;

/** The runs of all seeds that have some traits. A test searches a series for what it needs, and names no seed. */
export type Series = Omit<PlanOptions, 'seed'> & { readonly traits?: readonly Trait[] };

/** A search gives up after this many runs. */
const MAX_RUNS = 200;

const isSingle: Trait = (seed) => hasSingleIncidents({ profile: 'standbys', seed });
const overlaps: Trait = (seed) => !isSingle(seed);
const hasNetwork: Trait = (seed) => !lacksNetwork(seed);
const isDirect: Trait = (seed) => poolingOf(seed) === 'none';
const isPooled: Trait = (seed) => poolingOf(seed) === 'all';
const isPartlyPooled: Trait = (seed) => poolingOf(seed) === 'some';
const hasThreeNodes: Trait = (seed) => planFor({ seed }).nodeCount === 3;
const standbys = (seconds: number, ...traits: Trait[]): Series => ({ profile: 'standbys', seconds, traits });

export const SERIES = {
  swarm: { profile: 'swarm', seconds: 30 },
  sole: { profile: 'sole', seconds: 20, without: ['burst'] },
  soleWithLearners: { profile: 'sole', seconds: 20, without: ['burst'], including: ['membership'] },
  // More nodes, and bursts of other writes, would take most of the time.
  fleet: { profile: 'fleet', seconds: 20, without: ['burst'], traits: [hasThreeNodes] },
  partitions: { profile: 'partitions', seconds: 30 },
  nightly: { profile: 'nightly', seconds: 300 },
  frequent: { profile: 'frequent', seconds: 150 },
  periods: { profile: 'periods', seconds: 80 },
  jobs: { profile: 'jobs', seconds: 40 },
  incidents: standbys(240, isSingle, hasNetwork, isDirect),
  overlappingIncidents: standbys(40, overlaps),
  repeatedIncident: standbys(340, repeatsOneIncident, hasNetwork, isDirect),
  hazards: standbys(340, isSingle, hasNetwork, hasHazards),
  hazardsOfOneProcess: standbys(200, isSingle, lacksNetwork, hasHazards),
  noNetwork: standbys(100, isSingle, lacksNetwork),
  slowDatabase: standbys(200, isSingle, hasNetwork, hasSlowDatabase),
  pooled: standbys(240, isSingle, hasNetwork, isPooled),
  overlappingPooled: standbys(30, overlaps, isPooled),
  partlyPooled: standbys(30, overlaps, isPartlyPooled),
  largeStore: standbys(100, isSingle, hasNetwork, hasLargeStore),
  overlappingLargeStore: standbys(100, overlaps, hasLargeStore),
  timedLocks: { ...standbys(60), including: ['timedLocks', 'clientDuplicate', 'shortTimeout'] },
  timedLocksInLargeStore: { ...standbys(100, hasLargeStore), including: ['timedLocks'] },
} satisfies Record<string, Series>;

export function runsOf({ traits = [], ...options }: Series): PlanOptions[] {
  const runs: PlanOptions[] = [];
  for (let seed = 1; runs.length < MAX_RUNS; seed += 1)
    if (traits.every((trait) => trait(seed))) runs.push({ ...options, seed });
  return runs;
}
