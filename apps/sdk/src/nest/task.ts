import type { Latchkey } from '../latchkey.js';
import type { RunningWork } from '../work/running-work.js';
import type { OpenLiveConfig } from './config/config-source.js';
import type { Problems } from '../jobs/problems.js';

/** What the module runs for a declaration: a campaign, a partition group, a cron job or a change handler. */
export interface Task {
  readonly label: string;
  /** Rejects if the cluster would refuse the task. Not called at start with `waitForCluster: false`. */
  prepare(): Promise<void>;
  /**
   * Resolves after shutdown has begun and the task's methods have returned.
   * @param announced a cron job calls it when it has tried to tell the cluster of itself
   */
  run(announced?: () => void): Promise<void>;
}

/** What a task needs from its application. */
export interface TaskHost {
  readonly client: Latchkey;
  readonly work: RunningWork;
  readonly stopping: AbortSignal;
  readonly hasStarted: boolean;
  readonly areProvidersUp: boolean;
  readonly runsJobs: boolean;
  /** Whether the application runs on `LatchkeyTestingModule`. */
  readonly isUnitTest: boolean;
  readonly problems: Problems;
  readonly liveConfigs: readonly OpenLiveConfig[];
  readonly warnOnce: (message: string) => void;
}
