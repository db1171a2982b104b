import { CRON_RECORDS, PROBLEM_AFTER_MS } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { ApplyResult } from '@latchkey/state-machine';
import { bytesOfText } from '../../wire/key-text.js';
import { remember } from './finding.js';

/** The keys that change when a replica comes or goes, or its work passes on. */
const OF_JOB = new RegExp(`^${CRON_RECORDS}(.*)/(?:lease-\\w+|run|extra)$`, 's');
const OF_GROUP = /^partitions\/([^/]*)\/(?:members\/|assigned\/|names$|count$)/;

/** Tells a start or a deploy, in which work is briefly without a replica, from work that stays so. */
export class HandOvers {
  private readonly changedAtMs = new Map<string, number>();

  constructor(private readonly clock: Clock) {}

  isRecent(kind: 'job' | 'group', name: string): boolean {
    return (
      this.clock.wallTimeMs() - (this.changedAtMs.get(`${kind} ${bytesOfText(name)}`) ?? -Infinity) < PROBLEM_AFTER_MS
    );
  }

  applied({ revisions, leaseChanges }: ApplyResult, proposedAtMs: number): void {
    for (const { events } of revisions)
      for (const event of events) {
        const key = event.type === 'put' ? event.record.key : event.key;
        const isJob = key.startsWith(CRON_RECORDS);
        const name = isJob || key.startsWith('partitions/') ? (isJob ? OF_JOB : OF_GROUP).exec(key)?.[1] : undefined;
        if (name === undefined) continue;
        // A crash loop must not pass for one long deploy.
        const hasCrashed =
          event.type === 'delete' && leaseChanges.some((each) => each.type === 'ended' && each.reason === 'expired');
        remember(this.changedAtMs, `${isJob ? 'job' : 'group'} ${name}`, hasCrashed ? -Infinity : proposedAtMs);
      }
  }
}
