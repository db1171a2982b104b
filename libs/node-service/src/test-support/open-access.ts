import { StateMachine } from '@latchkey/state-machine';
import { AccessControl } from '../auth/access-control.js';

/** The access control of a node that has caught up with a cluster in which authentication is off. */
export const OPEN_ACCESS: AccessControl = new AccessControl({
  reader: new StateMachine(),
  node: { hasCaughtUp: true },
  readBarrier: () => Promise.resolve(),
  proposer: { propose: () => Promise.reject(new Error('an open cluster writes no audit entries')) },
  tokens: { requiresAuth: false, install: () => Promise.resolve() },
  changes: { subscribe: () => () => undefined, expect: () => undefined },
  clock: { wallTimeMs: () => 0 },
});
