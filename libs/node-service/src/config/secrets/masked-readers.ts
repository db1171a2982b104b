import type { RequestOf } from '@latchkey/contracts';

/** The SDK of 1.0 accepts the mask in place of a new secret, and only reports that. It counts as a rejection. */
export const rejectingMasks = <Answer extends Omit<RequestOf<'rolloutReport'>, 'lease'>>(answer: Answer): Answer =>
  (answer.masked ?? []).length === 0
    ? answer
    : {
        ...answer,
        verdict: 'rejected',
        reason: 'it would get ******** for a secret; deploy it with reveal: true first',
      };
