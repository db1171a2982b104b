import type { EndpointStates } from '../connection/endpoint-states.js';
import type { RequestPort } from '../requests/request-port.js';
import type { WatchHub } from '../watch/watch-hub.js';
import type { StartedWork } from '../work/started-work.js';
import type { ReaderRegistry } from './readers/reader-registry.js';
import type { Sleeps } from '../waiting/sleeps.js';

/** What the views of settings need of their client. */
export type ConfigParts = {
  readonly requests: RequestPort;
  readonly watches: WatchHub;
  readonly sleeps: Sleeps;
  readonly work: StartedWork;
  readonly readers: ReaderRegistry;
  readonly endpoints: Pick<EndpointStates, 'count' | 'haveAllFailed'>;
  /** The state of each endpoint, for the error of a time-out. */
  readonly whyUnanswered: () => string;
};
