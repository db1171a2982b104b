import type { PartitionKeys } from '@latchkey/contracts';
import type { ClientCore } from '../client-core.js';
import type { JobLog } from '../jobs/job-logger.js';
import type { PartitionSettings } from './partition-options.js';
import type { Retrier } from './retrier.js';

/** What the parts of one member share. */
export type GroupScope = {
  readonly core: ClientCore;
  readonly keys: PartitionKeys;
  readonly settings: PartitionSettings;
  readonly log: JobLog;
  readonly retrier: Retrier;
};
