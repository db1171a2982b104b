import {
  Election,
  factsOf,
  loadForTakeover,
  type CandidateNode,
  type Route,
  type Standbys,
} from '@latchkey/node-service';
import { invariant } from '@latchkey/raft';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import type { Incarnation } from '../node/incarnation.js';
import { NodeClock, type MachineTime } from '../node/node-clock.js';
import { traceLoggers } from '../node/service-parts.js';
import { SimulatedProcess } from '../world/simulated-process.js';
import { probeRenewals } from './renewal-probe.js';
import { SimulatedFront } from './simulated-front.js';
import { simulatedPreview } from './simulated-preview.js';
import { SimulatedRoster } from './simulated-roster.js';
import type { StandbyWorld } from './standby-world.js';

const SHORT_PAUSE_MS = 5;
const OPEN_STORE_MS = 20;
const DRAIN_MS = 100;
/** The longest stretch for which a long load blocks its thread. */
const MAX_BLOCK_MS = 8_000;
/** How long the database keeps the session of a machine that has vanished. */
const KEEPALIVE_MS = 30_000;

/** The elections act as if a secret needed this key. The nodes all have the workload's keys, and do not see it. */
const KEY = { id: 'k', check: 'right' };

type Candidate = { readonly id: string; node: Incarnation | null; isStopped: boolean; rescued?: Incarnation };
type HostedNode = CandidateNode & { readonly candidate: Candidate };

/** How a process differs from the usual ones. */
export type Traits = { readonly hasWrongKey?: boolean; readonly isTooOld?: boolean; readonly isStranger?: boolean };

/** A process with `LATCHKEY_STANDBY`: the real election, load and node, on a simulated machine. */
export class StandbyHost {
  readonly process: SimulatedProcess;
  readonly roster: SimulatedRoster;
  readonly front: SimulatedFront;
  private readonly election: Election;
  private readonly time: MachineTime;
  private readonly clock: NodeClock;
  private readonly nodes = new Set<Incarnation>();
  private candidate: Candidate | null = null;
  private candidateCount = 0;

  constructor(
    private readonly context: StandbyWorld,
    readonly name: string,
    frontOf: (name: string) => SimulatedFront,
    private readonly traits: Traits,
  ) {
    const { world, random, node, note } = context;
    const process = (this.process = new SimulatedProcess(
      (run) => void world.queue.schedule(world.nowMs, run),
      () => this.kill(true),
    ));
    // Clients allow for the node's rate, so no machine is faster.
    const rate = random.between(1 - world.clockDrift, node.time.rate);
    this.time = { ...node.time, rate, lostMs: -random.between(0, 1e6), wallOffsetMs: random.between(-1e3, 1e3) };
    this.clock = new NodeClock(world.queue, process, this.time, {
      workPerStep: 1,
      random,
      onTurnEnded: () => undefined,
    });
    this.roster = new SimulatedRoster(context, process);
    this.front = new SimulatedFront(context, {
      process,
      frontOf,
      isStranger: traits.isStranger === true,
      onLinkChanged: () => this.election.linkChanged(),
      onTargetLeaves: () => this.election.ownerLeaves(),
    });
    const log = (message: string, details?: object): void =>
      note('standby log', `${name} ${message} ${JSON.stringify(details)}`);
    this.election = new Election({
      self: {
        name,
        contact: { addresses: [name], publicKey: name },
        build: {
          version: '0',
          maxClusterVersion: traits.isTooOld ? 0 : CURRENT_BEHAVIOUR,
          keys: [traits.hasWrongKey ? { ...KEY, check: 'wrong' } : KEY],
        },
      },
      roster: this.roster,
      clock: this.clock,
      random: { uuid: () => `${name}.${(this.candidateCount += 1)}` },
      logger: { ...traceLoggers(note).part('standby'), info: log, warn: log },
      host: {
        createNode: (id, onFailed) => this.createNode(id, onFailed),
        route: (route) => this.follow(route),
        reachesTarget: () => this.front.reachesTarget,
        announceLeave: () => void (this.front.isLeaving = true),
        hasWaitingClients: () => this.front.hasWaitingClients,
        fail: (error) => world.failed(node, error instanceof Error ? error : new Error(String(error))),
      },
    });
    note('standby starts', name);
    this.election.start();
  }

  get hasClaim(): boolean {
    return this.process.isAlive && this.candidate?.id === this.context.database.owner;
  }

  get serves(): boolean {
    return this.hasClaim && this.front.mode === 'serve' && this.front.responds && this.front.isReady;
  }

  /** The pooled processes that this one takes to be running. */
  get pooledNames(): readonly string[] {
    const known = this.election.processes();
    return known.filter(({ isPooled, liveness }) => isPooled === true && liveness !== 'absent').map(({ name }) => name);
  }

  /** The node that its clients would get. */
  get node(): Incarnation | null {
    return this.candidate?.rescued ?? this.candidate?.node ?? null;
  }

  /** Nodes that have started and not stopped. */
  get nodeCount(): number {
    return this.nodes.size;
  }

  async stop(): Promise<void> {
    await this.sleep(0);
    if (this.front.isStopping) return;
    this.front.isStopping = true;
    await this.election.resign();
    await this.sleep(DRAIN_MS);
    await this.election.close();
    this.kill(true);
  }

  /** @param peersLearn false if the machine vanishes with the process */
  kill(peersLearn: boolean): void {
    const { world, node, note } = this.context;
    if (!this.process.isAlive) return;
    note('standby ends', this.name);
    this.process.crash();
    for (const each of this.nodes) node.crash({ peersLearn }, each);
    this.front.ended(peersLearn);
    void world.sleep(peersLearn ? 0 : KEEPALIVE_MS).then(() => this.roster.disconnect());
  }

  /** @param stopsClock as in a suspended virtual machine */
  async freeze(durationMs: number, stopsClock = false): Promise<void> {
    const { world, random } = this.context;
    if (this.process.paused) return;
    const parts = [this, ...this.nodes].map(({ process }) => process);
    for (const part of parts) part.pause();
    await world.sleep(durationMs);
    if (stopsClock) this.time.lostMs += durationMs;
    for (const part of random.shuffled(parts)) part.resume();
  }

  cutFromDatabase(durationMs: number): void {
    this.roster.cutUntilMs = this.context.world.nowMs + durationMs;
    for (const { access } of this.nodes) access.cutUntilMs = this.roster.cutUntilMs;
  }

  private follow(route: Route): void {
    if (!this.process.isAlive) return;
    if (route.type !== this.front.mode) this.context.note(`standby route ${route.type}`, this.name);
    this.front.follow(route, this.node);
  }

  private createNode(id: string, onFailed: (error: unknown) => void): HostedNode {
    const candidate: Candidate = (this.candidate = { id, node: null, isStopped: false });
    let starting: Promise<void> | undefined;
    return {
      candidate,
      facts: () => {
        const facts = candidate.node && factsOf(candidate.node.service.node);
        const [used, none] = [new Set([KEY.id]), new Set<string>()];
        const keyIds = this.traits.hasWrongKey ? { working: none, failing: used } : { working: used, failing: none };
        return facts && { ...facts, keyIds };
      },
      retire: async () => {
        const { node } = candidate;
        for (const client of [...(node?.clients ?? [])]) client.nodeGone(true);
        await node?.service.stop();
      },
      rescue: ({ candidate: { node } }: HostedNode, confirm) => {
        invariant(node !== null, 'a former node has started');
        node.service.node.rescue = { confirm, openView: async () => null };
        candidate.rescued = node;
        this.context.note('standby rescue', this.name);
      },
      start: () => (starting ??= this.load(candidate, onFailed)),
      stop: async () => {
        candidate.isStopped = true;
        await starting?.catch(() => undefined);
        if (candidate.node === null) return;
        await candidate.node.service.stop();
        this.context.node.crash({ peersLearn: true }, candidate.node);
        this.nodes.delete(candidate.node);
      },
    };
  }

  private async load(candidate: Candidate, onFailed: (error: unknown) => void): Promise<void> {
    const { database, random, loadMs, world } = this.context;
    await this.sleep(OPEN_STORE_MS);
    for (const endMs = world.nowMs + loadMs; world.nowMs < endMs;) {
      await this.freeze(Math.min(endMs - world.nowMs + 1, random.between(0, MAX_BLOCK_MS)));
      await this.sleep(random.exponential(random.pick([SHORT_PAUSE_MS, 500])));
    }
    const node = (candidate.node = this.context.node.addHosted({
      time: this.time,
      standbys: withoutKeys(this.election),
      onFailed,
      store: {
        hasClaim: () => database.owner === candidate.id,
        isDown: () => database.isDown,
        isCorrupt: () => this.context.isCorrupt,
        delayMs: () => database.delayMs(),
      },
    }));
    node.access.cutUntilMs = this.roster.cutUntilMs;
    this.nodes.add(node);
    await loadForTakeover(node.service, {
      prepare: (onLeasesKept) => onLeasesKept(simulatedPreview(node.access)),
      allowsRenewals: () => true,
      setRenewing: (isRenewing) => {
        if (!isRenewing) return;
        void probeRenewals(this.context, node);
        if (this.front.mode === 'hold') this.follow({ type: 'hold' });
      },
      // Virtual work takes no time, so a slow read stands in for a busy thread.
      busyMs: () => world.nowMs,
      start: () => this.sleep(this.context.restoreMs).then(() => node.service.start()),
      isStopped: () => candidate.isStopped,
      sleep: (durationMs) => this.sleep(durationMs),
    });
  }

  private sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.setTimer(ms, resolve));
  }
}

function withoutKeys(election: Election): Standbys {
  return {
    onCutOff: election.onCutOff,
    get cutOffBy() {
      return election.cutOffBy;
    },
    get isDatabaseSlow() {
      return election.isDatabaseSlow;
    },
    get roundTripMs() {
      return election.roundTripMs;
    },
    processes: () => election.processes().map((each) => ({ ...each, build: { ...each.build, keys: [] } })),
    refresh: () => election.refresh(),
    checkLogins: (patienceMs) => election.checkLogins(patienceMs),
  };
}
