import { checkInstance, type InstanceInfo } from '../instance.js';
import { MAX_LISTED_INSTANCES } from '../limits.js';
import { checkInteger, checkLeaseId } from '../validation/field-checks.js';
import { idempotentWrite, optional, read } from './operation.js';

/** `lease` is that of the instance's session. */
export type ListedInstance = InstanceInfo & { readonly lease: string };

export const INSTANCE_OPERATIONS = {
  /** Sets or replaces the instance of a lease. It may follow the lease's grant in the same frame. */
  instanceRegister: idempotentWrite<
    { readonly lease: string; readonly instance: InstanceInfo },
    { readonly revision: number }
  >({ lease: checkLeaseId, instance: checkInstance }),
  /** In the order of their leases, beginning above `after`. */
  instanceList: read<
    { readonly after?: string; readonly limit?: number },
    {
      readonly instances: readonly ListedInstance[];
      /** There is a further page: pass the last `lease` as `after`. */
      readonly more: boolean;
    }
  >({
    after: optional(checkLeaseId),
    limit: optional((value, field) => checkInteger(value, field, { min: 1, max: MAX_LISTED_INSTANCES })),
  }),
};
