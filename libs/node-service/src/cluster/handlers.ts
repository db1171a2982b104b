import type { CLUSTER_OPERATIONS } from '@latchkey/contracts';
import { pacerOf, type Steps } from '../pacing/pacer.js';
import { anyIdentity, type Handlers } from '../requests/handler.js';

export const CLUSTER_HANDLERS = {
  status: { needs: anyIdentity, respond: ({ status, clock }) => pacerOf(clock).share(inOneStep(status)) },
} satisfies Handlers<typeof CLUSTER_OPERATIONS>;

/** A frame may ask a thousand times. */
function* inOneStep<Result>(work: () => Result): Steps<Result> {
  yield;
  return work();
}
