import { inProcessJobs, ValidatorCache, type ConfigJobs } from '@latchkey/config/jobs';
import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import { schedulerOf } from '@latchkey/scheduler';
import type { AccessControl } from '../auth/access-control.js';
import type { ClusterNode } from '../cluster/cluster-node.js';
import type { NodeEvents } from '../cluster/node-events.js';
import type { Proposer } from '../cluster/log/proposer.js';
import type { PastValues } from '../cluster/history/past-values.js';
import type { NodeOptions } from '../options/node-options.js';
import type { RandomSource } from '../ports/random.js';
import type { ExecutorParts } from '../requests/request-executor.js';
import { attachPlans, type AttachedRollouts } from '../config/rollouts/attach-rollouts.js';
import { ActiveKeyCheck } from '../cluster/encryption/active-key-check.js';
import { AesGcmCipher } from '../cluster/encryption/aes-gcm-cipher.js';
import { SecretSealer } from '../cluster/encryption/secret-sealer.js';
import { SecretWrites } from '../config/secrets/secret-writes.js';
import { SchemaChecker } from '../config/commit/schema-checker.js';
import { SessionOrder } from '../config/commit/session-order.js';
import { ValidatingProposer } from '../config/commit/validating-proposer.js';
import { auditForce } from '../config/write-check/audit-force.js';
import { DependentWrites } from '../config/write-check/dependent-writes.js';
import { WriteCheck } from '../config/write-check/write-check.js';

type ConfigCore = {
  readonly options: NodeOptions;
  readonly clock: Clock;
  readonly node: ClusterNode;
  readonly events: NodeEvents;
  readonly proposer: Proposer;
  readonly access: AccessControl;
};
type Plugs = { readonly random: RandomSource; readonly configJobs?: ConfigJobs | undefined };

/** Builds the parts that read, check and write settings. */
export function attachConfig(
  core: ConfigCore,
  past: PastValues,
  { random, configJobs: jobs = inProcessJobs(new ValidatorCache()) }: Plugs,
  asking: Pick<AttachedRollouts, 'questions' | 'returning' | 'concurrent'>,
): Pick<ExecutorParts, 'proposer' | 'dependent' | 'config' | 'readBarrier'> {
  const { node, clock, options: limits } = core;
  const { reader } = node.state;
  const readBarrier = (): Promise<unknown> => node.serving.readBarrier();
  const connectedPeers = (): readonly NodeId[] => node.replica.status().connectedPeers;
  const sealer = new SecretSealer(
    new AesGcmCipher(limits.encryptionKeys ?? new Map(), random),
    limits.nodeId,
    limits.standbys,
    new ActiveKeyCheck({ reader, peers: node.peers, connectedPeers }),
  );
  const checker = new SchemaChecker({ reader, sealer, jobs, scheduler: schedulerOf(clock) });
  const secrets = new SecretWrites(sealer, reader, schedulerOf(clock));
  const order = new SessionOrder(clock);
  const writeCheck = new WriteCheck({
    ...asking,
    reader,
    clock,
    mayOf: ({ credential = '' }) => core.access.guard({ credential }, []).may,
    onChecked: (origin) => origin.type === 'session' && order.checked(origin.leaseId),
  });
  const proposer = new ValidatingProposer({
    proposer: core.proposer,
    reader,
    readBarrier,
    checker,
    secrets,
    order,
    writeCheck,
    concurrent: asking.concurrent,
    auditForce: (command, origin, written) => auditForce({ ...core, reader }, command, { ...origin, written }),
  });
  return {
    proposer,
    dependent: new DependentWrites(reader, clock),
    readBarrier,
    config: {
      reader,
      past,
      proposer,
      checker,
      sealer,
      jobs,
      limits,
      clock,
      plans: attachPlans(core),
      running: { count: 0 },
    },
  };
}
