import {
  checkClocks,
  checkEndpoints,
  checkLeader,
  checkPeers,
  checkReplication,
  checkVersions,
} from './cluster-checks.js';
import type { Evidence } from './evidence.js';
import { CHECKS, type Check, type Finding } from './finding.js';
import { checkAccess, checkCertificates } from './security-checks.js';
import { checkDisk, checkQuota } from './storage-checks.js';

/** The output of `doctor --json`. */
export type Diagnosis = {
  readonly ok: boolean;
  /** The nodes that were examined. */
  readonly nodes: readonly string[];
  /** The checks that ran. */
  readonly checks: readonly Check[];
  readonly findings: readonly (Finding & { readonly check: Check })[];
};

const RUN: Readonly<Record<Check, (evidence: Evidence) => Finding[]>> = {
  endpoints: checkEndpoints,
  leader: checkLeader,
  peers: checkPeers,
  replication: checkReplication,
  versions: checkVersions,
  clocks: checkClocks,
  disk: checkDisk,
  quota: checkQuota,
  certificates: checkCertificates,
  access: checkAccess,
};

export function diagnose(evidence: Evidence): Diagnosis {
  // With no node, or nodes of different clusters, the other checks would mislead.
  const hasCluster = checkEndpoints(evidence).every(({ severity }) => severity !== 'error');
  const checks: readonly Check[] = hasCluster ? CHECKS : ['endpoints'];
  const findings = checks.flatMap((check) => RUN[check](evidence).map((finding) => ({ check, ...finding })));
  const nodes = evidence.nodes.map(({ status }) => status.nodeId);
  return { ok: findings.every(({ severity }) => severity === 'unknown'), nodes, checks, findings };
}
