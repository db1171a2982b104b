import { encodeCommandBatch, revision } from '@latchkey/state-machine';
import { DEFAULT_REQUEST_TIMEOUT_MS } from '../../../apps/sdk/src/connect-options.js';
import { bandwidthOf } from '../faults/network-faults.js';
import { Fleet } from '../fleet/fleet.js';
import type { NewClient } from '../fleet/fleet-world.js';
import type { ClientBeliefs, LockBelief, SessionBelief } from '../invariants/client-beliefs.js';
import { UNIQUE_VALUES_PREFIX } from '../invariants/effect-once.js';
import { Jobs } from '../jobs/jobs.js';
import { Group } from '../partitions/group.js';
import { hasOnlyJobs, hasSingleIncidents } from '../plan.js';
import { CommittedState } from '../scenarios/committed-state.js';
import { ScenarioClient } from '../scenarios/scenario-client.js';
import type { OperationCounts } from '../scenarios/scenario-run.js';
import { Random } from '../world/random.js';
import type { World } from '../world/world.js';
import { Bursts } from './bursts.js';
import { ClientNetwork } from './client-network.js';
import { DataClient } from './data-client.js';
import { FreshReader } from './fresh-reader.js';
import { HistoryRecorder } from './history-recorder.js';
import { LargeWriter } from './large-writer.js';
import { LockClient } from './lock-client.js';
import { Prober } from './prober.js';
import { SdkClient, type ClientWorld, type SdkClientOptions } from './sdk-client.js';
import { Watcher } from './watcher.js';
import { originIn, principalIn } from '../world/node-settings.js';
import { TimedHoldLaws } from '../invariants/timed-hold-laws.js';
import { TimedClient } from './timed-client.js';

/** How long a client's call may take. */
const REQUEST_TIMEOUTS_MS = [1_000, 3_000, 10_000];
const SHORT_REQUEST_TIMEOUT_MS = 150;
const PROBE_TIMEOUT_MS = 1_000;
const CLIENT_LOSS_MAX = 0.05;
const COMPACT_EVERY_MS = 500;
const COMPACT_BEHIND_MAX = 200;
/** One watcher follows all keys, and the other only those of the data clients. */
const WATCHED_PREFIXES = ['', UNIQUE_VALUES_PREFIX];
/** The numbers of each one's two processes. */
const TIMED_CLIENTS = [
  [800, 801],
  [802, 803],
  [804, 805],
];
const LARGE_WRITER = 850;
const FIRST_WATCHER = 900;
const FIRST_PROBER = 1_000;
const CALM = { loss: 0, late: 0 };

/** All clients of a run. */
export class Workload implements ClientBeliefs {
  readonly history = new HistoryRecorder();
  readonly checkedOperations: OperationCounts = {};
  readonly fleet: Fleet | null;
  readonly group: Group | null;
  readonly jobs: Jobs | null;
  grantCount = 0;
  /** Clients that have not ended yet. */
  runningCount = 0;
  private readonly lockClients: readonly LockClient[];
  private readonly timedClients: readonly TimedClient[];
  private readonly dataClients: readonly DataClient[];
  private readonly watchers: readonly Watcher[];
  private readonly scenarioClients: readonly ScenarioClient[];
  private readonly context: ClientWorld;
  private readonly rates: Random;
  private isOver = false;

  constructor(private readonly world: World) {
    const { plan } = world;
    const { clientDuplicate = 0, drop = 0 } = plan.faults;
    this.rates = new Random(plan.seed, 'client clocks');
    const rates = { late: clientDuplicate / 4, loss: CLIENT_LOSS_MAX * drop, ...bandwidthOf(plan, 'clients') };
    const network = new ClientNetwork({
      queue: world.queue,
      random: new Random(plan.seed, 'client network'),
      nodes: world.nodes,
      principal: principalIn(plan),
      rates: () => (world.areFaultsOver ? CALM : rates),
    });
    this.context = { world, network, random: new Random(plan.seed, 'clients') };
    const state = new CommittedState();
    const newClient: NewClient = (name, number, options) => this.sdkClient(name, number, options);
    this.fleet = plan.profile === 'fleet' ? new Fleet(this.context, state, newClient) : null;
    this.group = plan.profile === 'partitions' ? new Group(this.context, newClient) : null;
    this.jobs = plan.profile === 'jobs' || hasOnlyJobs(plan) ? new Jobs(this.context, newClient) : null;
    const laws = new TimedHoldLaws(
      (invariant) => (message) => world.violate({ invariant, message }),
      Math.max(...world.nodes.map(({ time }) => time.rate)),
    );
    this.timedClients =
      plan.faults.timedLocks === undefined ? [] : TIMED_CLIENTS.map((numbers) => this.timedClient(numbers, laws));
    world.onCommitted = (result, reader, term) => {
      this.history.applied(result.revisions);
      state.applied(result);
      laws.committed(result, reader, world.nowMs);
      this.fleet?.committed(result, reader, term);
      this.group?.committed(result);
      this.jobs?.committed(result);
    };
    const scenarios = {
      world,
      network,
      random: new Random(plan.seed, 'scenarios'),
      state,
      counts: this.checkedOperations,
    };
    // These profiles have loads of their own.
    const scenarioNames =
      this.jobs || hasSingleIncidents(plan) || ['benchmark', 'fleet', 'partitions'].includes(plan.profile)
        ? []
        : ['s1', 's2'];
    this.scenarioClients = scenarioNames.map((name) => new ScenarioClient(scenarios, name));
    world.beliefs = this;
    const numbers = (count: number, first: number) => Array.from({ length: count }, (_, position) => first + position);
    this.dataClients = numbers(plan.clientCount, 1).map((number) => this.dataClient(number));
    this.lockClients = numbers(plan.lockClientCount, plan.clientCount + 1).map((number) => this.lockClient(number));
    this.watchers = (hasOnlyJobs(plan) ? [] : WATCHED_PREFIXES).map((prefix, position) => {
      const sdk = this.sdkClient(`w${position + 1}`, FIRST_WATCHER + position);
      return new Watcher(this.context, sdk, prefix);
    });
  }

  begin(): void {
    const isOver = (): boolean => this.isOver;
    const reader = new FreshReader(this.context);
    const { burst, narrowLinks } = this.world.plan.faults;
    for (const client of [
      ...this.dataClients,
      ...this.lockClients,
      ...this.timedClients,
      ...this.watchers,
      ...this.scenarioClients,
      ...(this.fleet === null ? [] : [this.fleet]),
      ...(this.group === null ? [] : [this.group]),
      ...(this.jobs === null ? [] : [this.jobs]),
      ...(hasOnlyJobs(this.world.plan) ? [] : [reader]),
      ...(narrowLinks === undefined ? [] : [new LargeWriter(this.context, this.dataClient(LARGE_WRITER), narrowLinks)]),
    ]) {
      this.runningCount += 1;
      void client.run(isOver).then(() => {
        this.runningCount -= 1;
      });
    }
    if (burst !== undefined) void new Bursts(this.context, this.history, burst).run(isOver);
    if (this.world.plan.faults.compaction !== undefined) void this.compact();
  }

  /** Clients finish what they have begun. */
  end(): void {
    this.isOver = true;
  }

  *sessions(): Iterable<SessionBelief> {
    for (const { sdk } of [...this.dataClients, ...this.lockClients, ...this.watchers]) {
      const { session } = sdk;
      if (session !== null) yield session;
    }
  }

  *locks(): Iterable<LockBelief> {
    for (const { belief } of [...this.lockClients, ...this.timedClients]) if (belief !== null) yield belief;
  }

  /** Creates a prober that connects only to these nodes, with a short request timeout. */
  prober(nodeIds: () => readonly string[]): Prober {
    const newClient = (number: number): SdkClient =>
      this.sdkClient(`p${number}`, FIRST_PROBER + number, { requestTimeoutMs: PROBE_TIMEOUT_MS });
    return new Prober(this.context, this.history, { newClient, nodeIds });
  }

  private dataClient(number: number): DataClient {
    const { keyCount, thinkMs } = this.world.plan;
    return new DataClient(this.context, this.sdkClient(`c${number}`, number), {
      keyCount,
      thinkMs,
      history: this.history,
    });
  }

  private lockClient(number: number): LockClient {
    const { lockCount, faults } = this.world.plan;
    return new LockClient(this.context, this.sdkClient(`l${number}`, number), {
      lockCount,
      pauses: faults.clientPause !== undefined,
      onGranted: () => {
        this.grantCount += 1;
      },
    });
  }

  private timedClient(numbers: readonly number[], laws: TimedHoldLaws): TimedClient {
    const sdks = numbers.map((number) => this.sdkClient(`t${number}`, number));
    return new TimedClient({ ...this.context, laws, counts: this.checkedOperations }, sdks);
  }

  private sdkClient(name: string, number: number, options: Partial<SdkClientOptions> = {}): SdkClient {
    const { world } = this;
    return new SdkClient(this.context, {
      name,
      number,
      sessionTtlMs: world.plan.leaseTtlMs,
      requestTimeoutMs: options.requestTimeoutMs ?? this.requestTimeoutMs(),
      clockRate: 1 + this.rates.between(-world.clockDrift, world.clockDrift),
      nodeClockRateMax: Math.max(...world.nodes.map(({ time }) => time.rate)),
      ...options,
    });
  }

  private requestTimeoutMs(): number {
    if (hasSingleIncidents(this.world.plan)) return DEFAULT_REQUEST_TIMEOUT_MS;
    const isShort = this.world.plan.faults.shortTimeout !== undefined && this.rates.chance(0.5);
    return isShort ? SHORT_REQUEST_TIMEOUT_MS : this.rates.pick(REQUEST_TIMEOUTS_MS);
  }

  private async compact(): Promise<void> {
    const { world, random } = this.context;
    while (!this.isOver) {
      await world.sleep(random.exponential(COMPACT_EVERY_MS));
      const incarnation = random.pick(world.nodes).incarnation;
      if (incarnation === null) continue;
      const target = Math.max(0, incarnation.reader.revision - random.integer(0, COMPACT_BEHIND_MAX));
      if (target <= incarnation.reader.compactRevision) continue;
      const commands = [{ type: 'compact', revision: revision(target) } as const];
      // Whether it works does not matter.
      incarnation.replica
        .propose(encodeCommandBatch({ origin: originIn(world.plan), commands }))
        .catch(() => undefined);
    }
  }
}
