import { ANONYMOUS, principalOf, type NodeOptions, type Principal } from '@latchkey/node-service';
import type { NodeId, RaftConfig } from '@latchkey/raft';
import type { ReplicaOptions } from '@latchkey/replica';
import { hasAuthentication, checksStoreIdentity, type SimulationPlan } from '../plan.js';
import { Random } from './random.js';
import type { CommandOrigin } from '@latchkey/state-machine';

export type NodeSettings = {
  readonly raft: Omit<RaftConfig, 'nodeId' | 'seed' | 'fastElectionRetryMs'>;
  readonly limits: Pick<
    ReplicaOptions<unknown>,
    'maxQueuedInputs' | 'maxPendingProposals' | 'proposalTimeoutMs' | 'readTimeoutMs'
  >;
  readonly history: Pick<NodeOptions, 'historyRevisions' | 'historyMaxAgeMs'>;
  readonly checkpointEveryEntries: number;
  /** Whether nodes check the identity of each other's stores. */
  readonly hasIdentityChecks: boolean;
  readonly bootstrapToken: string;
  /** A few records instead of a thousand, so that the small jobs of a run take several steps. */
  readonly workPerStep: number;
};

const BOOTSTRAP_TOKEN = 'the-bootstrap-token-of-a-simulation';
export const WORKLOAD_PRINCIPAL: Principal = principalOf({ token: BOOTSTRAP_TOKEN });

/** Returns the principal that clients use, unless a scenario issues its own token. */
export const principalIn = (plan: SimulationPlan): Principal =>
  hasAuthentication(plan) ? WORKLOAD_PRINCIPAL : ANONYMOUS;

/** For commands that are proposed directly to a replica. */
export const originIn = (plan: SimulationPlan): CommandOrigin =>
  hasAuthentication(plan) ? { type: 'none', ...WORKLOAD_PRINCIPAL } : { type: 'none' };

const USUAL = {
  maxInFlightAppends: 256,
  maxInFlightBytes: 8 * 1024 * 1024,
  maxAppendBytes: 512 * 1024,
  maxUncommittedBytes: 64 * 1024 * 1024,
};

/** The size of the lessor's largest batch. With a lower limit, that batch would be refused and retried forever. */
const LARGEST_COMMAND_BYTES = 6_000;

/**
 * Returns the settings of all nodes in a run. `tinyBatches` lowers the limits, so that flow control is exercised often.
 */
export function nodeSettings(plan: SimulationPlan, ids: readonly NodeId[]): NodeSettings {
  const random = new Random(plan.seed, 'settings');
  const limits =
    plan.faults.tinyBatches === undefined
      ? USUAL
      : {
          maxInFlightAppends: random.integer(1, 8),
          maxInFlightBytes: random.integer(200, 4_000),
          maxAppendBytes: random.integer(100, 1_000),
          maxUncommittedBytes: Math.max(LARGEST_COMMAND_BYTES, random.integer(2_000, 20_000)),
        };
  return {
    raft: {
      initialMembership: { voters: ids, votersOutgoing: [], learners: [] },
      heartbeatIntervalMs: plan.heartbeatIntervalMs,
      electionTimeoutMs: plan.electionTimeoutMs,
      trailingEntries: plan.checkpoints.trailingEntries,
      diskStallTimeoutMs: plan.diskStallTimeoutMs ?? 2 * plan.electionTimeoutMs,
      ...limits,
    },
    bootstrapToken: hasAuthentication(plan) ? BOOTSTRAP_TOKEN : '',
    workPerStep: plan.faults.tinySteps === undefined ? new Random(plan.seed, 'steps').integer(2, 4) : 1,
    hasIdentityChecks: checksStoreIdentity(plan),
    checkpointEveryEntries: plan.checkpoints.everyEntries,
    limits: {
      maxQueuedInputs: plan.faults.tinyBatches === undefined ? 65_536 : random.integer(16, 64),
      maxPendingProposals: plan.faults.tinyBatches === undefined ? 65_536 : random.integer(8, 64),
      proposalTimeoutMs: plan.faults.shortTimeout === undefined ? 10_000 : random.integer(20, 500),
      readTimeoutMs: plan.faults.shortTimeout === undefined ? 5_000 : random.integer(20, 500),
    },
    history:
      plan.faults.compaction === undefined
        ? { historyRevisions: 0, historyMaxAgeMs: 0 }
        : { historyRevisions: random.integer(50, 500), historyMaxAgeMs: random.pick([0, 5_000]) },
  };
}
