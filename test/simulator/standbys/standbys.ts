import { invariant } from '@latchkey/raft';
import { TakeoverLaws } from '../invariants/takeover-laws.js';
import { calmDown } from '../liveness-topology.js';
import { hasSingleIncidents } from '../plan.js';
import { Random } from '../world/random.js';
import type { World } from '../world/world.js';
import { HAZARDS } from './hazards.js';
import { INCIDENTS, LARGE_STORE, type Incident, type Scene } from './incidents.js';
import { Platform } from './platform.js';
import { POOLER_INCIDENTS } from './pooler-incidents.js';
import { poolingOf } from './pooling.js';
import { SharedDatabase } from './shared-database.js';
import { hasSlowDatabase, SLOW_DATABASE } from './slow-incidents.js';
import type { StandbyWorld } from './standby-world.js';

const APART_CHANCE = 0.15;
const MAX_DURATIONS_MS = [4_000, 12_000];
const UNAWARE_MS = 4_000;
const MEAN_GAPS_MS = [1_500, 4_000, 8_000];
/** It covers a machine that vanishes at the end of a long load, and a statement that waits for its timeout. */
const SETTLE_MS = 40_000;
/** The manual advises against several processes without a network. Their tries begin only after the first takeover. */
const TRIALS_MS = 30_000;
/** A pause between two of those tries must not pass for their end. */
const BETWEEN_TRIALS_MS = 10_000;
/** Longer than any silence or missing link that could still cause a takeover. */
const STABLE_MS = 5_000;

const drawIsApart = (random: Random): boolean => random.chance(APART_CHANCE);

/** Whether the processes have no network between them. It is a run's first draw. */
export const lacksNetwork = (seed: number): boolean => drawIsApart(new Random(seed, 'standbys'));
export const hasHazards = (seed: number): boolean => [4, 5].includes(seed % 10);
export const hasLargeStore = (seed: number): boolean => [7, 16, 17].includes(seed % 20);
export const repeatsOneIncident = (seed: number): boolean => seed % 100 === 0;

/** The profile `standbys`: two or three processes on one store, and their incidents, either one at a time or overlapping. */
export class Standbys {
  private readonly context: StandbyWorld;
  readonly platform: Platform;
  private readonly laws: TakeoverLaws;
  /** Draws the incidents, so that a change of timing in the product leaves them as they are. */
  private readonly story: Random;
  private isSettled = false;

  constructor(private readonly world: World) {
    const [node] = world.nodes;
    invariant(node !== undefined, 'a cluster has a node');
    node.isSupervised = false;
    const random = new Random(world.plan.seed, 'standbys');
    this.story = new Random(world.plan.seed, 'incidents');
    const note = (what: string, detail = ''): void => world.trace.note(world.nowMs, null, what, { detail });
    this.laws = new TakeoverLaws((violation) => world.violate(violation));
    world.onClientFailed = (client, code) => this.laws.clientFailed(client, code);
    const database = new SharedDatabase(world, random, node.disk, (id) => {
      note('standby takeover', id);
      this.laws.claimed(id);
    });
    const isApart = drawIsApart(random);
    if (isApart) note('standby network missing');
    const pooling = poolingOf(world.plan.seed);
    this.context = {
      world,
      random,
      node,
      database,
      pooling,
      note,
      apartUntilMs: isApart ? Infinity : 0,
      loadMs: 0,
      restoreMs: 0,
      isCorrupt: false,
    };
    // Without a network between processes, the manual promises only that one at a time works.
    this.platform = new Platform(this.context, isApart && hasSingleIncidents(world.plan) ? 1 : random.integer(2, 3));
  }

  begin(): void {
    this.platform.begin();
    void (hasSingleIncidents(this.world.plan) ? this.oneAtATime() : this.overlapping()).then(() => {
      // Without a link, a new process has two tries when clients come to it, and each may be taken back.
      const takeovers = this.context.apartUntilMs === Infinity ? 4 * (this.platform.size - 1) : 0;
      this.laws.allow({ cause: 'the end of the faults', takeovers, mayFailClients: true });
      this.isSettled = true;
    });
  }

  /** Lets the last incidents end. From then on, one process must serve for good. */
  async finish(): Promise<void> {
    await this.world.runUntil(Infinity, () => this.isSettled);
  }

  private get isOver(): boolean {
    return this.world.nowMs >= this.world.plan.safetyMs;
  }

  /** A fifth of the seeds also have processes that must not take over, and some others a large store. */
  private get incidents(): readonly (readonly [string, Incident])[] {
    return Object.entries({
      ...INCIDENTS,
      ...(this.context.pooling === 'all' && POOLER_INCIDENTS),
      ...(hasHazards(this.world.plan.seed) && HAZARDS),
      ...(hasLargeStore(this.world.plan.seed) && LARGE_STORE),
      ...(hasSlowDatabase(this.world.plan.seed) && SLOW_DATABASE),
    });
  }

  private async oneAtATime(): Promise<void> {
    const { world, story: random } = this;
    const { size } = this.platform;
    const incidents = this.incidents.filter(([, { needsNoStandby }]) => size > 1 || needsNoStandby);
    // Every hundredth seed repeats one incident, and so reaches its rare timings.
    const { seed } = world.plan;
    const repeated = repeatsOneIncident(seed) ? incidents[(seed / 100) % incidents.length] : undefined;
    this.laws.allow({ cause: 'the first start', takeovers: 1, mayFailClients: false });
    await this.settle();
    // Each kind comes once before any comes again, and those that only some seeds have come first.
    const first = { ...HAZARDS, ...LARGE_STORE, ...SLOW_DATABASE };
    const deck = random.shuffled(incidents).toSorted(([a], [b]) => Number(a in first) - Number(b in first));
    while (!this.isOver) {
      const [name, incident] = repeated ?? deck.pop() ?? random.pick(incidents);
      await world.sleep(random.between(0, 1_000));
      await this.strike(name, incident);
      await this.settle();
      // A session that an outage has doomed may take its TTL to end.
      if (incident.mayFailClients) await world.sleep(world.plan.leaseTtlMs - STABLE_MS);
    }
  }

  private async overlapping(): Promise<void> {
    const { world, story: random } = this;
    const { database } = this.context;
    const incidents = this.incidents.filter(([name]) => name === 'needless takeover' || random.chance(0.5));
    const meanGapMs = random.pick(MEAN_GAPS_MS);
    const begun: Promise<void>[] = [];
    for (; !this.isOver; await world.sleep(random.between(0, 2 * meanGapMs))) {
      const [name, incident] = random.pick(incidents);
      // The worst takeover is one that the active process cannot see, so that it goes on serving.
      if (name === 'needless takeover' && random.chance(0.7)) this.platform.active?.cutFromDatabase(UNAWARE_MS);
      begun.push(this.strike(name, incident));
      // As `pg_terminate_backend` or a proxy would.
      for (const session of database.sessions) if (this.context.random.chance(0.05)) database.sessions.delete(session);
    }
    await Promise.all(begun);
    // A long load may still block its thread, and with it an earlier node.
    await this.platform.within(SETTLE_MS, () => this.platform.living.every(({ front }) => front.responds));
    calmDown(world);
    await this.settle();
  }

  private async strike(name: string, { takeovers, mayFailClients, run }: Incident): Promise<void> {
    const { context, platform, laws, story } = this;
    const { random, note, world } = context;
    const victim = (story.chance(0.7) ? platform.active : undefined) ?? random.shuffled(platform.living)[0];
    if (victim === undefined) return;
    const durationMs = story.integer(100, story.pick(MAX_DURATIONS_MS));
    const counts = { none: 0, one: 1, ifActive: Number(victim.hasClaim), each: platform.size };
    const isSingle = hasSingleIncidents(world.plan);
    const detail = `${victim.name}, ${durationMs} ms`;
    note(`standby ${name}`, detail);
    if (isSingle)
      laws.allow({
        cause: `a ${name} (${detail})`,
        takeovers: typeof takeovers === 'number' ? takeovers : counts[takeovers],
        mayFailClients,
      });
    const demand: Scene['demand'] = (isKept, otherwise, law) => {
      if (isSingle && !isKept) laws.broken(law ?? 'promptTakeover', otherwise);
    };
    await run({ context, platform, victim, durationMs, demand });
  }

  private async settle(): Promise<void> {
    const { world, database } = this.context;
    let last = { atMs: world.nowMs, owner: database.owner, problem: '' };
    const hasTrials = this.context.apartUntilMs === Infinity && this.platform.size > 1;
    const isStable = (): boolean => {
      const problem = database.owner === last.owner ? this.platform.whatIsUnsettled() : 'takeovers go on';
      if (problem !== null) last = { atMs: world.nowMs, owner: database.owner, problem };
      return world.nowMs >= last.atMs + STABLE_MS + (hasTrials ? BETWEEN_TRIALS_MS : 0);
    };
    if (!(await this.platform.within(SETTLE_MS + (hasTrials ? TRIALS_MS + BETWEEN_TRIALS_MS : 0), isStable)))
      this.laws.broken('oneServes', last.problem);
  }
}
