import { isFolder } from '@latchkey/config/rules';
import { CompactedError } from '../../errors/latchkey-error.js';
import type { HistoryGuard } from '../../watch/history-guard.js';
import type { FeedState } from './config-feed.js';
import { objectOf } from './settings-object.js';
import { fieldAt } from './value-paths.js';

/** The history epoch of a value from the last-known-good file. It is lower than any cluster's. */
export const FILE_EPOCH = -1;
const MAX_NAMED_KEYS = 10;
/** A restore raises the revision at least this far, so that no token repeats. A recreated cluster counts from 0. */
const MIN_RESTORED_REVISION = 2 ** 40;

const lostError = (problem: string): CompactedError =>
  new CompactedError(`the cluster was recreated or restored, and ${problem}`, {
    details: { reason: 'historyChanged' },
  });

/** Says which of the settings are in use although the cluster has lost them. Null if none is. */
export function errorOfLost({ settings }: FeedState): CompactedError | null {
  const keys = settings.filter(({ isLost }) => isLost).map(({ namespace, key }) => `${namespace}/${key}`);
  if (keys.length === 0) return null;
  const named = keys.slice(0, MAX_NAMED_KEYS).join(', ') + (keys.length > MAX_NAMED_KEYS ? ' and more' : '');
  return lostError(`lacks ${named}; the last values stay in use until they are stored again`);
}

/** What a recreated cluster lacks, or another history that has none of the settings, was lost, not deleted. Taking the defaults then could undo a kill switch. */
export class LostSettings {
  /** The history epoch that was found empty. */
  #emptyEpoch: number | null = null;

  constructor(
    private readonly history: Pick<HistoryGuard, 'epoch' | 'id' | 'isRolledBack'>,
    private readonly namespaces: readonly string[],
  ) {}

  /** @throws CompactedError if `next` has none of the settings, and belongs to another history than `last` */
  check(last: FeedState, next: FeedState): void {
    if (next.settings.length > 0 || last.settings.length === 0 || !this.#isOtherHistory(last, next)) return;
    this.#emptyEpoch = next.historyEpoch;
    throw lostError('has none of these settings; restore them, or store them again');
  }

  /** Adds the lost settings of `last` that have not been stored again, so that a write changes only its own. */
  complete(last: FeedState, next: FeedState): FeedState {
    const isOtherHistory = this.#isOtherHistory(last, next);
    if (isOtherHistory && (next.settings.length === 0 || this.#isRestored(last, next))) return next;
    const lost = isOtherHistory ? last.settings : last.settings.filter(({ isLost }) => isLost);
    if (lost.length === 0) return next;
    const kept = this.namespaces.flatMap((layer, at) => {
      // An earlier layer's value is the one that the lost setting overrode.
      const stored = next.settings.filter(({ namespace }) => this.namespaces.includes(namespace, at));
      const [keys, object] = [new Set(stored.map(({ key }) => key)), objectOf('', stored, this.namespaces)];
      return lost.filter(
        ({ namespace, key, value }) =>
          namespace === layer && !keys.has(key) && !covers(fieldAt(object, key.split('/')), value),
      );
    });
    return { ...next, settings: [...next.settings, ...kept.map((each) => ({ ...each, isLost: true as const }))] };
  }

  /** Whether the other history comes from a copy. The operator has then chosen its settings, also those that it lacks. */
  #isRestored({ historyEpoch, savedHistoryId }: FeedState, next: FeedState): boolean {
    const { id, isRolledBack } = this.history;
    const hasSameId = historyEpoch === FILE_EPOCH ? id !== null && id === savedHistoryId : isRolledBack;
    return next.historyEpoch !== this.#emptyEpoch && (hasSameId || next.revision >= MIN_RESTORED_REVISION);
  }

  #isOtherHistory(last: FeedState, next: FeedState): boolean {
    const { epoch, id } = this.history;
    const savedId = last.savedHistoryId ?? null;
    return last.historyEpoch === FILE_EPOCH
      ? next.revision < last.revision || (savedId !== null && id !== null && savedId !== id)
      : last.historyEpoch !== epoch;
  }
}

/** An object may come back as one key for each field. */
const covers = (stored: unknown, lost: unknown): boolean =>
  isFolder(stored) && isFolder(lost)
    ? Object.keys(lost).every((name) => covers(fieldAt(stored, [name]), lost[name]))
    : stored !== undefined;
