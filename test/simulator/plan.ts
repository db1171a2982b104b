import { MAX_VOTERS } from '@latchkey/raft';
import { DEFAULT_SESSION_TTL_MS } from '../../apps/sdk/src/connect-options.js';
import { Random } from './world/random.js';

/** The kinds of faults. Each can be switched off, to see whether a failure depends on it. */
export const FAULT_CLASSES = [
  'drop',
  'duplicate',
  'delay',
  'reorder',
  'stale',
  'clog',
  'narrowLinks',
  'isolate',
  'split',
  'oneWay',
  'bridge',
  'ring',
  'chain',
  'twoLeaf',
  'flap',
  'crash',
  'crashInTurn',
  'crashAll',
  'gracefulRestart',
  'pause',
  'suspend',
  'slowNode',
  'writeError',
  'commitUnknown',
  'diskStall',
  'diskFull',
  'slowDisk',
  'clockDrift',
  'wallJump',
  'tinyBatches',
  'clientDuplicate',
  'clientPause',
  'shortTimeout',
  'burst',
  'compaction',
  'smallCheckpoints',
  'corruptEntry',
  'transfer',
  'membership',
  'wipeRejoin',
  'amnesia',
  'bitRot',
  'divergedState',
  'tinySteps',
  'duplicateProcess',
  'twoMajorities',
  'timedLocks',
] as const;
export type FaultClass = (typeof FAULT_CLASSES)[number];

/** A node recovers from these faults by rejoining with an empty store. */
const REJOIN_CLASSES: readonly FaultClass[] = ['amnesia', 'bitRot', 'divergedState'];

const IDENTITY_PROFILES: readonly Profile[] = ['stores', 'secure', 'sole', 'duplicates', 'standbys'];

/** Whether nodes check the identity of each other's stores, and rejoin with an empty store after a data loss. */
export function checksStoreIdentity({ profile, faults }: Pick<SimulationPlan, 'profile' | 'faults'>): boolean {
  return IDENTITY_PROFILES.includes(profile) || REJOIN_CLASSES.some((name) => faults[name] !== undefined);
}

/** Whether the nodes have a bootstrap token, which turns authentication on. */
export const hasAuthentication = ({ profile }: SimulationPlan): boolean => profile === 'secure' || profile === 'fleet';

/** Whether a cron job is the only load of one healthy node. */
export const hasOnlyJobs = ({ profile }: SimulationPlan): boolean =>
  ['nightly', 'frequent', 'periods'].includes(profile);

/** Whether standbys meet one incident at a time, with default settings. Those of odd seeds overlap, and come with other faults. */
export const hasSingleIncidents = ({ profile, seed }: Pick<SimulationPlan, 'profile' | 'seed'>): boolean =>
  profile === 'standbys' && seed % 2 === 0;

export const PROFILES = [
  'swarm',
  'stores',
  'calm',
  'benchmark',
  'network',
  'disk',
  'process',
  'membership',
  'secure',
  'fleet',
  'partitions',
  'jobs',
  'nightly',
  'frequent',
  'periods',
  'sole',
  'duplicates',
  'standbys',
] as const;
export type Profile = (typeof PROFILES)[number];

/** No seed draws the others: a profile turns on `duplicateProcess`, `twoMajorities` is not tolerated, and `timedLocks` adds clients. */
export const DRAWN_CLASSES: readonly FaultClass[] = FAULT_CLASSES.filter(
  (name) => name !== 'duplicateProcess' && name !== 'twoMajorities' && name !== 'timedLocks',
);

/** The profiles in which processes are replaced while they run, and their initial number of voters. */
const VOTERS_WITH_DUPLICATES: Readonly<Partial<Record<Profile, number>>> = { sole: 1, duplicates: 3 };

/** The faults that nodes tolerate without checking store identities. */
const SWARM_CLASSES = DRAWN_CLASSES.filter((name) => !REJOIN_CLASSES.includes(name));

/** Classes that a profile draws from, besides `tinySteps`; `stores` draws from all. */
const CLASSES_OF: Readonly<Record<Profile, readonly FaultClass[]>> = {
  swarm: SWARM_CLASSES,
  stores: DRAWN_CLASSES,
  // With a bootstrap token.
  secure: DRAWN_CLASSES,
  fleet: SWARM_CLASSES,
  // Bursts of other writes would take most of the time.
  partitions: SWARM_CLASSES.filter((name) => name !== 'burst'),
  jobs: SWARM_CLASSES.filter((name) => name !== 'burst'),
  nightly: [],
  frequent: [],
  periods: [],
  sole: SWARM_CLASSES,
  duplicates: SWARM_CLASSES,
  // Its processes have incidents of their own.
  standbys: [
    'drop',
    'writeError',
    'commitUnknown',
    'diskFull',
    'slowDisk',
    'clockDrift',
    'tinyBatches',
    'clientDuplicate',
    'clientPause',
    'shortTimeout',
    'compaction',
    'smallCheckpoints',
  ],
  calm: [],
  benchmark: [],
  network: [
    'drop',
    'duplicate',
    'delay',
    'reorder',
    'stale',
    'clog',
    'narrowLinks',
    'isolate',
    'split',
    'oneWay',
    'bridge',
    'ring',
    'chain',
    'twoLeaf',
    'flap',
  ],
  disk: [
    'writeError',
    'commitUnknown',
    'diskStall',
    'diskFull',
    'slowDisk',
    'crash',
    'crashInTurn',
    'tinyBatches',
    'smallCheckpoints',
    'corruptEntry',
  ],
  process: [
    'crash',
    'crashInTurn',
    'crashAll',
    'gracefulRestart',
    'pause',
    'suspend',
    'slowNode',
    'clockDrift',
    'wallJump',
    'transfer',
  ],
  membership: [
    'membership',
    'wipeRejoin',
    'transfer',
    'corruptEntry',
    'smallCheckpoints',
    'drop',
    'delay',
    'isolate',
    'split',
    'crash',
    'crashInTurn',
    'gracefulRestart',
    'pause',
  ],
};

/** How often nodes save their state, and how much of the log they keep behind it. */
export type CheckpointPlan = { readonly everyEntries: number; readonly trailingEntries: number };

/** All parameters of a run. The same plan always gives the same run. */
export type SimulationPlan = {
  readonly seed: number;
  readonly profile: Profile;
  /** Members at the beginning. */
  readonly nodeCount: number;
  /** Machines that may become members later. */
  readonly spareCount: number;
  readonly checkpoints: CheckpointPlan;
  /** Virtual length of the phase with faults. */
  readonly safetyMs: number;
  readonly electionTimeoutMs: number;
  /** By default two election timeouts, which short faults reach. */
  readonly diskStallTimeoutMs?: number;
  readonly heartbeatIntervalMs: number;
  readonly clientCount: number;
  readonly lockClientCount: number;
  readonly keyCount: number;
  readonly lockCount: number;
  /** Mean pause of a client between two operations. */
  readonly thinkMs: number;
  readonly leaseTtlMs: number;
  /** Intensity, in (0, 1], of every fault class that is on. */
  readonly faults: Readonly<Partial<Record<FaultClass, number>>>;
  readonly hasLyingDisks: boolean | 'checkpoints';
  /** Copied from the options, for the replay command. */
  readonly without: readonly FaultClass[];
  readonly including: readonly FaultClass[];
};

export type PlanOptions = {
  readonly seed: number;
  readonly seconds?: number;
  readonly profile?: Profile;
  /** Classes left out, whatever the seed says. */
  readonly without?: readonly FaultClass[];
  /** Classes that are on, whatever the seed says. */
  readonly including?: readonly FaultClass[];
  /**
   * Makes disks acknowledge writes that they drop; 'checkpoints' spares log writes. Only for testing that the
   * invariants detect this.
   */
  readonly hasLyingDisks?: boolean | 'checkpoints';
};

/** Random stream labels that differ from their class's name. Changing a label changes the runs of existing seeds. */
const STREAM_LABELS: Readonly<Partial<Record<FaultClass, string>>> = { divergedState: 'astray' };

export const DEFAULT_SECONDS = 30;
const MAX_TRAILING_ENTRIES = 100;
/** A run rarely gets this far: it has only the periodic checkpoints, and keeps its whole log. */
const PRODUCTION_CHECKPOINTS: CheckpointPlan = { everyEntries: 10_000, trailingEntries: 10_000 };
const BENCHMARK_OPERATIONS_PER_SECOND = 50;
const BENCHMARK_CLIENTS = 10;
/** One client keeps the leader committing; the time goes to roll-outs. */
const BESIDE_A_FLEET = { clientCount: 1, lockClientCount: 0, thinkMs: 50 };
const BESIDE_A_GROUP = { nodeCount: 3, clientCount: 1, lockClientCount: 0, thinkMs: 500 };
/** A server's default timing, and a light load, because a takeover takes seconds. */
const WITH_STANDBYS = {
  nodeCount: 1,
  spareCount: 0,
  electionTimeoutMs: 600,
  heartbeatIntervalMs: 150,
  clientCount: 3,
  lockClientCount: 3,
  thinkMs: 600,
};
/** The cheapest cluster, so that the time goes to schedules. */
const BESIDE_A_CALENDAR = {
  nodeCount: 1,
  clientCount: 0,
  lockClientCount: 0,
  electionTimeoutMs: 1_000,
  heartbeatIntervalMs: 300,
};

/** Each class is on with probability one half, with an intensity of its own (swarm testing). */
export function planFor({
  seed,
  seconds = DEFAULT_SECONDS,
  profile = 'swarm',
  without = [],
  including = [],
  hasLyingDisks = false,
}: PlanOptions): SimulationPlan {
  const random = new Random(seed, 'plan');
  const faults: Partial<Record<FaultClass, number>> = {};
  // Some runs have very frequent faults, but most let clients make progress between them.
  const intensityScale = random.pick([0.1, 0.3, 1]);
  const classes = hasSingleIncidents({ profile, seed }) ? [] : CLASSES_OF[profile];
  for (const name of FAULT_CLASSES) {
    // Each class has its own random stream, so that adding a class does not change the runs without it.
    const own = new Random(seed, `fault ${STREAM_LABELS[name] ?? name}`);
    const [isOn, intensity] = [own.chance(0.5), intensityScale * own.between(0.05, 1)];
    const isDrawn = isOn && (name === 'tinySteps' || classes.includes(name));
    if ((isDrawn || including.includes(name)) && !without.includes(name)) faults[name] = intensity;
  }
  const electionTimeoutMs = random.pick([150, 300, 500, 1_000]);
  const usualNodeCount = random.pick([3, 3, 5, 5, 5, 7]);
  const nodeCount = VOTERS_WITH_DUPLICATES[profile] ?? usualNodeCount;
  if (profile in VOTERS_WITH_DUPLICATES && !without.includes('duplicateProcess')) faults.duplicateProcess = 1;
  const drawn = {
    nodeCount,
    spareCount: spareCountFor(seed, nodeCount, faults),
    checkpoints: checkpointsFor(seed, faults),
    electionTimeoutMs,
    heartbeatIntervalMs: electionTimeoutMs / random.integer(3, 6),
    clientCount: random.integer(2, 6),
    lockClientCount: random.integer(1, 5),
    keyCount: random.integer(1, 8),
    lockCount: random.integer(1, 3),
    thinkMs: random.pick([10, 20, 50, 100]),
    leaseTtlMs: random.pick([1_000, 2_000, 5_000]),
  };
  const plan = { seed, profile, safetyMs: seconds * 1_000, ...drawn, faults, hasLyingDisks, without, including };
  if (profile === 'fleet') return { ...plan, ...BESIDE_A_FLEET };
  if (hasSingleIncidents(plan)) return { ...plan, ...WITH_STANDBYS, leaseTtlMs: DEFAULT_SESSION_TTL_MS };
  if (profile === 'standbys') return { ...plan, ...WITH_STANDBYS };
  if (hasOnlyJobs(plan)) return { ...plan, ...BESIDE_A_CALENDAR };
  if (profile === 'partitions' || profile === 'jobs') return { ...plan, ...BESIDE_A_GROUP };
  return profile === 'benchmark' ? { ...plan, ...benchmark() } : plan;
}

function checkpointsFor(seed: number, { smallCheckpoints }: SimulationPlan['faults']): CheckpointPlan {
  const random = new Random(seed, 'checkpoints');
  if (smallCheckpoints !== undefined) {
    const trailingEntries = random.chance(0.7) ? random.integer(0, 3) : random.integer(0, MAX_TRAILING_ENTRIES);
    return { everyEntries: logUniform(random, 3, 100), trailingEntries };
  }
  if (random.chance(0.15)) return PRODUCTION_CHECKPOINTS;
  return { everyEntries: logUniform(random, 100, 1_000), trailingEntries: random.integer(0, MAX_TRAILING_ENTRIES) };
}

function spareCountFor(seed: number, nodeCount: number, { membership, wipeRejoin }: SimulationPlan['faults']): number {
  const room = MAX_VOTERS - nodeCount;
  if (room === 0 || (membership === undefined && wipeRejoin === undefined)) return 0;
  return new Random(seed, 'spares').integer(1, room);
}

function logUniform(random: Random, min: number, max: number): number {
  return Math.round(min * (max / min) ** random.next());
}

/** Five nodes and 50 client operations per second: what the speed of the simulator is measured with. */
function benchmark(): Partial<SimulationPlan> {
  return {
    nodeCount: 5,
    checkpoints: { everyEntries: 500, trailingEntries: MAX_TRAILING_ENTRIES },
    electionTimeoutMs: 500,
    heartbeatIntervalMs: 100,
    clientCount: BENCHMARK_CLIENTS,
    lockClientCount: 0,
    keyCount: 8,
    thinkMs: (BENCHMARK_CLIENTS * 1_000) / BENCHMARK_OPERATIONS_PER_SECOND,
    leaseTtlMs: 5_000,
  };
}

/** What to add to a wait that must not run out in a takeover. Timed holds that are left to expire can keep a lock for most of a run. */
export const timedHoldsWaitMs = (plan: SimulationPlan): number =>
  hasSingleIncidents(plan) && plan.faults.timedLocks !== undefined ? plan.safetyMs : 0;
