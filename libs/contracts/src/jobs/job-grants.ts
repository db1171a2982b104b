import { CronKeys } from './cron-records.js';
import { PartitionKeys } from './partition-records.js';

/** The shorthands of `latchkey role grant`. */
export const JOB_KINDS = ['job', 'partitions', 'once'] as const;
export type JobKind = (typeof JOB_KINDS)[number];

/** The lock that a job takes, and the prefix of the keys that it reads and writes. */
export function jobResources(kind: JobKind, name: string): Readonly<Record<'lock' | 'key', string>> {
  if (kind === 'partitions') {
    const { coordinatorLock: lock, prefix } = new PartitionKeys(name);
    // A grant can have an asterisk only at its end.
    return { lock, key: name.endsWith('*') ? lock : prefix };
  }
  const lock = kind === 'job' ? new CronKeys(name).claim : `once/${name}`;
  return { lock, key: lock };
}
