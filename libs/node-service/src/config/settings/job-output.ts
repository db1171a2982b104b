import type { JobName, JobOutput, JobResult } from '@latchkey/config/jobs';
import { wireError } from '../../wire/wire-error.js';

type Wording = {
  readonly field: string;
  readonly refused?: (cause: string) => string;
  readonly exceeded: (limit: string) => string;
};

/** @throws WireError INVALID_ARGUMENT if the job did not finish */
export function outputOf<Name extends JobName>(
  result: JobResult<Name>,
  { field, refused = (cause) => cause, exceeded }: Wording,
): JobOutput<Name> {
  if (result.type === 'done') return result.output;
  const message = result.type === 'refused' ? refused(result.cause) : exceeded(result.limit);
  throw wireError('INVALID_ARGUMENT', message, { field });
}
