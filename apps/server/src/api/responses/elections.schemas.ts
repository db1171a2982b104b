import * as z from 'zod';
import {
  fencingToken,
  HOLDING_FIELDS,
  instance,
  JSON_VALUE_FIELDS,
  leaseId,
  more,
  revision,
  WAITING_FIELDS,
} from './shared-schemas.js';

const name = z.string();
const Candidate = z.object({ lease: leaseId, instance: instance.optional(), fencingToken, ...JSON_VALUE_FIELDS });

export const Election = z.object({
  name,
  leader: Candidate.extend(HOLDING_FIELDS).nullable(),
  candidates: z.array(Candidate.extend(WAITING_FIELDS)),
  more: more.optional(),
});
export const ListElectionsResponse = z.object({ elections: z.array(Election), more: more.optional() });
export const LeaderEvent = z.object({ name, revision, leader: Candidate.nullable() });
