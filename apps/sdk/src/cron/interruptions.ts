// A stop uses no attempt. But a run can cause its own, as when it makes a liveness probe fail, so stops have a limit too.
import { createHash } from 'node:crypto';
import type { CronRunRecord } from '@latchkey/contracts';

export const MAX_INTERRUPTIONS = 20;
const HASH_LENGTH = 12;

type Streak = Pick<CronRunRecord, 'interruptions' | 'checkpointHash'>;

/**
 * The fields for the record of a run that starts from this checkpoint. The value counts and not its revision, because a
 * run may save the same one each time.
 * @param unfinished the run that it repeats, if any
 */
export function streakOf(unfinished: Streak | null, checkpoint: string | undefined): Streak {
  const hash = checkpoint && createHash('sha256').update(checkpoint).digest('base64url').slice(0, HASH_LENGTH);
  const isStuck = unfinished !== null && unfinished.checkpointHash === hash;
  return {
    ...(isStuck && { interruptions: (unfinished.interruptions ?? 0) + 1 }),
    ...(hash !== undefined && { checkpointHash: hash }),
  };
}
