import * as z from 'zod';
import { INSTANCE_FIELDS, leaseId } from './shared-schemas.js';

export const ListInstancesResponse = z.object({
  instances: z.array(z.object({ lease: leaseId, ...INSTANCE_FIELDS })),
  more: z.boolean().describe('There is a further page: pass the last `lease` as `after`.'),
});
