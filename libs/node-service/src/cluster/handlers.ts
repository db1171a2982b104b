import type { CLUSTER_OPERATIONS } from '@latchkey/contracts';
import { oneStep, schedulerOf } from '@latchkey/scheduler';
import { anyIdentity, type Handlers } from '../requests/handler.js';

export const CLUSTER_HANDLERS = {
  // A frame may ask a thousand times.
  status: { needs: anyIdentity, respond: ({ status, clock }) => schedulerOf(clock).share(oneStep(status)) },
} satisfies Handlers<typeof CLUSTER_OPERATIONS>;
