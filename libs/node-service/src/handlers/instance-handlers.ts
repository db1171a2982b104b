import {
  MAX_LISTED_INSTANCES,
  type INSTANCE_OPERATIONS,
  type ListedInstance,
  type RequestOf,
  type ResultOf,
} from '@latchkey/contracts';
import { compareText, eachInSteps, sortInSteps, type Steps } from '@latchkey/scheduler';
import { leaseId, leaseNeed, type LeaseId, type StateReader } from '@latchkey/state-machine';
import type { Guard } from '../auth/principal.js';
import { anyIdentity, type Handlers } from './handler.js';
import { instanceOf, storedInstance } from '../wire/wire-instance.js';

export const INSTANCE_HANDLERS = {
  instanceRegister: {
    toCommand: ({ lease, instance }) => ({
      type: 'instanceRegister',
      leaseId: leaseId(lease),
      instance: storedInstance(instance),
    }),
    toResult: ({ type, revision }) => (type === 'leaseUpdated' ? { revision } : null),
  },
  instanceList: {
    needs: anyIdentity,
    read: ({ reader }, request, may) => listInstances(reader, request, may),
  },
} satisfies Handlers<typeof INSTANCE_OPERATIONS>;

/** Lists instances. As with leases, a caller sees those of its own identity, and an administrator sees all. */
function* listInstances(
  reader: StateReader,
  { after = '', limit = MAX_LISTED_INSTANCES }: RequestOf<'instanceList'>,
  may: Guard['may'],
): Steps<ResultOf<'instanceList'>> {
  const leases: LeaseId[] = [];
  yield* eachInSteps(reader.instances.leaseIds(), (lease) => {
    if (lease > after && may(leaseNeed(lease))) leases.push(lease);
  });
  const instances: ListedInstance[] = [];
  for (const lease of yield* sortInSteps(leases, compareText)) {
    // It may have ended between two steps.
    const instance = instanceOf(reader, lease);
    if (instance === null) continue;
    if (instances.length === limit) return { instances, more: true };
    instances.push({ lease, ...instance });
  }
  return { instances, more: false };
}
