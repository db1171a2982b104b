import type { StandbyStatus } from '@latchkey/contracts';
import { describeProcessTolerance } from '../client/processes.js';
import { hasFailingStore } from '../client/readiness.js';
import type { Evidence } from './evidence.js';
import { warning, type Finding } from './finding.js';

export type FaultTolerance = {
  /** How many more voters can fail without an outage. */
  readonly failures: number;
  readonly voters: readonly string[];
  /** Known to be ready, with a working store and a connection to the leader. */
  readonly healthyVoters: readonly string[];
  readonly learners: readonly string[];
  /** The processes of the only voter, if it has standbys. */
  readonly standby?: StandbyStatus;
};

/** Null if no node knows the members. */
export function faultToleranceOf({ nodes, newest }: Evidence): FaultTolerance | null {
  const having = (wanted: string): string[] =>
    newest?.members.filter(({ role }) => role === wanted).map(({ id }) => id) ?? [];
  const voters = having('voter');
  if (voters.length === 0) return null;
  const healthyVoters = nodes
    .filter(({ status, notReady }) => notReady === null && !hasFailingStore(status))
    .filter(({ status }) => status.members.some(({ id, connected }) => connected && id === status.leaderId))
    .map(({ status }) => status.nodeId)
    .filter((id) => voters.includes(id));
  const failures = Math.max(0, healthyVoters.length - (Math.floor(voters.length / 2) + 1));
  return {
    failures,
    voters,
    healthyVoters,
    learners: having('learner'),
    ...(newest?.standby && { standby: newest.standby }),
  };
}

/** A learner can be intended. It is a problem if the cluster has the nodes to survive a failure, but not the voters. */
export function checkLearners(evidence: Evidence): Finding[] {
  const tolerance = faultToleranceOf(evidence);
  if (tolerance === null) return [];
  // One that is rejoining regains its vote by itself, and one that is down is reported under "peers".
  const unpromoted = tolerance.learners.filter((id) =>
    evidence.nodes.some(({ status }) => status.nodeId === id && typeof status.rejoining !== 'string'),
  );
  if (tolerance.voters.length >= 3 || tolerance.voters.length + unpromoted.length < 3) return [];
  return unpromoted.map((id) =>
    warning(
      [id],
      `${id} is a learner without a vote, so the cluster tolerates no failure`,
      `Run "latchkey member promote ${id}".`,
    ),
  );
}

export function describeTolerance({ failures, voters, healthyVoters, learners, standby }: FaultTolerance): string {
  if (standby !== undefined) return describeProcessTolerance(standby);
  const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;
  const rest = learners.length === 0 ? '' : ` Learners do not count until they are promoted: ${learners.join(', ')}.`;
  return `The cluster tolerates ${count(failures, 'failure')}: ${healthyVoters.length} of ${count(voters.length, 'voter')} found healthy.${rest}`;
}
