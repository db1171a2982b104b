import type { CLUSTER_OPERATIONS } from '@latchkey/contracts';
import { oneStep, schedulerOf } from '@latchkey/scheduler';
import { anyIdentity, type Handlers } from './handler.js';

export const CLUSTER_HANDLERS = {
  // Scheduled, because one frame may hold a thousand status requests.
  status: {
    needs: anyIdentity,
    respond: ({ status, clock }) =>
      schedulerOf(clock).share(oneStep(() => ({ ...status(), nowMs: Math.round(clock.wallTimeMs()) }))),
  },
} satisfies Handlers<typeof CLUSTER_OPERATIONS>;
