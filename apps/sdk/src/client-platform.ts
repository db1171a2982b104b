import type { JobClock } from './waiting/job-clock.js';
import type { SignIn } from './credentials/sign-in.js';
import type { Clock } from './ports/clock.js';
import type { Connector } from './ports/connector.js';
import type { Heartbeat } from './ports/heartbeat.js';

/** Everything that differs between a process on Node and a simulated one. */
export type ClientPlatform = {
  readonly clock: Clock;
  readonly connector: Connector;
  readonly heartbeat: Heartbeat;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  readonly newLeaseId: () => string;
  /** Lets the process exit although the client is open, except while `isBusy`. Call the result when the client has closed. */
  readonly unref?: (isBusy: () => boolean) => () => void;
  /** Set if the client signs in. Its token is extended for as long as the session lives. */
  readonly signIn?: Pick<SignIn, 'stop' | 'setTls'> | undefined;
  /** Default: the global `Date` and `setTimeout`, corrected by the cluster's clock. */
  readonly jobClock?: JobClock;
};
