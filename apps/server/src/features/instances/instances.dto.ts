import { MAX_LISTED_INSTANCES } from '@latchkey/contracts';
import { IsLeaseId, IsNaturalText, OptionalField } from '../../api/input/field-rules.js';

export class InstancesQuery {
  @OptionalField() @IsLeaseId('The last `lease` of the previous page.') after?: string;

  @OptionalField()
  @IsNaturalText(`The most instances to return: 1 to ${MAX_LISTED_INSTANCES}, which is the default.`)
  limit?: string;
}
