import type { ApplyContext } from '../apply/apply-context.js';
import { leaseNeed } from '../auth/needs.js';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { isOverMargin } from '../cluster/quota.js';
import type { CommandTable } from '../command-definition.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { INSTANCE, instanceBytes, textsOf, type InstanceRegisterCommand } from './instance.js';

export const INSTANCE_COMMANDS: CommandTable<'instanceRegister'> = {
  instanceRegister: {
    tag: 53,
    since: BEHAVIOURS.fleet,
    needs: ({ leaseId }) => [leaseNeed(leaseId)],
    audit: null,
    encode: (sink, { leaseId, instance }) => {
      sink.leaseId(leaseId);
      INSTANCE.encode(sink, instance);
    },
    decode: (source) => ({ type: 'instanceRegister', leaseId: source.leaseId(), instance: INSTANCE.decode(source) }),
    execute: executeInstanceRegister,
    work: () => 1,
  },
};

function executeInstanceRegister(context: ApplyContext, { leaseId, instance }: InstanceRegisterCommand): Outcome {
  const { leases, instances, hash, keySpace } = context.state;
  if (!leases.has(leaseId)) return refusal('LEASE_NOT_FOUND');
  const grows = instanceBytes(instance) > instanceBytes(instances.get(leaseId));
  if (grows && isOverMargin(context, 'records')) return refusal('QUOTA_EXCEEDED');
  instances.set(leaseId, instance);
  for (const text of ['instanceRegistered', leaseId, ...textsOf(instance)]) hash.mixText(text);
  hash.mixNumber(instance.pid);
  return { type: 'leaseUpdated', revision: keySpace.revision, changed: true };
}
