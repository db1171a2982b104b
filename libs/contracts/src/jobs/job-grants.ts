import { CronKeys } from './cron-records.js';
import { PartitionKeys } from './partition-records.js';

/** The shorthands of `latchkey role grant`. */
export const JOB_KINDS = ['job', 'partitions', 'once'] as const;
export type JobKind = (typeof JOB_KINDS)[number];

type JobResources = { readonly lock: string; readonly key: string; readonly records?: string };

/** The lock that a job takes, and the prefixes of the keys that it reads and writes. */
export function jobResources(kind: JobKind, name: string): JobResources {
  if (kind === 'partitions') {
    const { coordinatorLock: lock, prefix } = new PartitionKeys(name);
    // A grant can have an asterisk only at its end.
    return { lock, key: name.endsWith('*') ? lock : prefix };
  }
  if (kind === 'once') return { lock: `once/${name}`, key: `once/${name}` };
  const { claim, records } = new CronKeys(name);
  return { lock: claim, key: claim, records: /[*/]$/.test(name) ? records.slice(0, -1) : records };
}

/** Whether the name is among those of cron jobs, partitions and `runOnce`, whose callers are meant to wait. */
export const isLockOfJob = (name: string): boolean => /^(?:cron|partitions|once)\//.test(name);
