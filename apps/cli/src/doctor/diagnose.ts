import {
  checkClocks,
  checkEndpoints,
  checkLeader,
  checkPeers,
  checkReplication,
  checkState,
  checkVersions,
} from './cluster-checks.js';
import type { Evidence } from './evidence.js';
import { checkLearners, faultToleranceOf, type FaultTolerance } from './fault-tolerance.js';
import { CHECKS, type Check, type Finding } from './finding.js';
import { checkAccess, checkCertificates, checkSecrets } from './security-checks.js';
import { checkProcessEndpoints, checkStandbys, checkTakeoverSize } from './standby-checks.js';
import { checkBloat, checkDelays, checkDisk, checkDurability, checkQuota } from './storage-checks.js';

/** The output of `doctor --json`. */
export type Diagnosis = {
  readonly ok: boolean;
  /** The nodes that were examined. */
  readonly nodes: readonly string[];
  readonly tolerance: FaultTolerance | null;
  /** For each check, the members that it could not cover. */
  readonly unchecked: Partial<Record<Check, readonly string[]>>;
  /** The checks that ran. */
  readonly checks: readonly Check[];
  readonly findings: readonly (Finding & { readonly check: Check })[];
};

const RUN: Readonly<Record<Check, (evidence: Evidence) => Finding[]>> = {
  endpoints: (evidence) => [...checkEndpoints(evidence), ...checkProcessEndpoints(evidence)],
  leader: checkLeader,
  peers: (evidence) => [...checkPeers(evidence), ...checkStandbys(evidence)],
  replication: (evidence) => [...checkReplication(evidence), ...checkState(evidence), ...checkLearners(evidence)],
  versions: checkVersions,
  clocks: checkClocks,
  disk: (evidence) => [
    ...checkDelays(evidence),
    ...checkDisk(evidence),
    ...checkBloat(evidence),
    ...checkDurability(evidence),
  ],
  quota: (evidence) => [...checkQuota(evidence), ...checkTakeoverSize(evidence)],
  certificates: checkCertificates,
  access: checkAccess,
  secrets: checkSecrets,
};

export function diagnose(evidence: Evidence): Diagnosis {
  // With no node, or nodes of different clusters, the other checks would mislead.
  const hasCluster = checkEndpoints(evidence).every(({ severity }) => severity !== 'error');
  const checks: readonly Check[] = hasCluster ? CHECKS : ['endpoints'];
  const findings = checks.flatMap((check) => RUN[check](evidence).map((finding) => ({ check, ...finding })));
  const nodes = evidence.nodes.map(({ status }) => status.nodeId);
  return {
    ok: findings.every(({ severity }) => severity === 'unknown'),
    nodes,
    tolerance: hasCluster ? faultToleranceOf(evidence) : null,
    unchecked: uncheckedOf(evidence),
    checks,
    findings,
  };
}

function uncheckedOf({ nodes, newest }: Evidence): Diagnosis['unchecked'] {
  const members = newest?.members.map(({ id }) => id) ?? [];
  const except = (covered: Evidence['nodes']): string[] =>
    members.filter((id) => !covered.some(({ status }) => status.nodeId === id));
  const absent = except(nodes);
  // Until a node has caught up, it knows neither the secrets nor whether authentication is on.
  const ready = nodes.filter(({ notReady }) => notReady === null);
  const gaps = {
    replication: absent,
    clocks: absent,
    disk: except(nodes.filter(({ writeTestAgeMs }) => typeof writeTestAgeMs === 'number')),
    certificates: absent,
    access: except(ready.filter(({ status }) => status.warnings !== undefined)),
    secrets: except(ready.filter(({ status }) => status.checksSecrets === true)),
  };
  return Object.fromEntries(Object.entries(gaps).filter(([, ids]) => ids.length > 0));
}
