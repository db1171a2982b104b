import { CompactedError } from '../../errors/latchkey-error.js';
import type { HistoryGuard } from '../../watch/history-guard.js';
import type { FeedState } from './config-feed.js';

/** The history epoch of a value from the last-known-good file. It is lower than any cluster's. */
export const FILE_EPOCH = -1;

/**
 * Settings that are missing from another history were lost, not deleted. Taking the defaults then could undo a kill switch.
 * @throws CompactedError if `next` has none of the settings, and belongs to another history than `last`
 */
export function checkNotLost(last: FeedState, next: FeedState, { epoch, id }: HistoryGuard): void {
  if (next.settings.length > 0 || last.settings.length === 0) return;
  const savedId = last.savedHistoryId ?? null;
  const isOtherHistory =
    last.historyEpoch === FILE_EPOCH
      ? next.revision < last.revision || (savedId !== null && id !== null && savedId !== id)
      : last.historyEpoch !== epoch;
  if (isOtherHistory)
    throw new CompactedError(
      'the cluster was recreated or restored, and has none of these settings; restore them, or store any one of them',
      { details: { reason: 'historyChanged' } },
    );
}
