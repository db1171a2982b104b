import { isFolder } from '@latchkey/config/rules';
import { CompactedError } from '../../errors/latchkey-error.js';
import type { HistoryGuard } from '../../watch/history-guard.js';
import type { FeedState, SourcedSetting } from './config-feed.js';
import { objectOf } from './settings-object.js';
import { fieldAt } from './value-paths.js';

/** The history epoch of a value from the last-known-good file. It is lower than any cluster's. */
export const FILE_EPOCH = -1;
const MAX_NAMED_KEYS = 10;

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
  constructor(
    private readonly history: Pick<HistoryGuard, 'epoch' | 'id' | 'isRolledBack'>,
    private readonly namespaces: readonly string[],
  ) {}

  /** @throws CompactedError if `next` has none of the settings, and belongs to another history than `last` */
  check(last: FeedState, next: FeedState): void {
    if (next.settings.length > 0 || last.settings.length === 0 || !this.#isOtherHistory(last, next)) return;
    throw lostError('has none of these settings; restore them, or store them again');
  }

  /** Adds the lost settings of `last` that have not been stored again, so that a write changes only its own. */
  complete(last: FeedState, next: FeedState): FeedState {
    const isOtherHistory = this.#isOtherHistory(last, next);
    if (isOtherHistory && next.settings.length === 0) return next;
    const lost = isOtherHistory ? this.#notRestored(last, next) : last.settings.filter(({ isLost }) => isLost);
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

  /**
   * The settings of `last`, except those from a history that `next` is a copy of: the operator has then chosen its settings,
   * also those that it lacks. A copy shows in a write that is no later than one of that history. A store that was
   * emptied has only later writes, however its revision has jumped, and so has any copy of it.
   */
  #notRestored(last: FeedState, next: FeedState): readonly SourcedSetting[] {
    const { historyEpoch, savedHistoryId, savedAtMs, settings } = last;
    const { id, isRolledBack } = this.history;
    const hasSameId = historyEpoch === FILE_EPOCH ? id !== null && id === savedHistoryId : isRolledBack;
    const oldestMs = writeTimesOf(next.settings).reduce((one, other) => Math.min(one, other), Infinity);
    // A recreated cluster's clock may be behind the old one's, but it has no write from before it began.
    if (!hasSameId && !(oldestMs < this.#beganAtMs)) return settings;
    const isCopyOf = (known: readonly SourcedSetting[], untimedMs?: number): boolean =>
      writeTimesOf(known, untimedMs).some((ms) => oldestMs <= ms);
    const isCopyOfLast = isCopyOf(
      settings.filter(({ isLost }) => !isLost),
      savedAtMs,
    );
    // A lost setting belongs to an earlier history than the others.
    return settings.filter((each) => !(each.isLost ? isCopyOf([each]) : isCopyOfLast));
  }

  #isOtherHistory(last: FeedState, next: FeedState): boolean {
    const { epoch, id } = this.history;
    if (last.historyEpoch !== FILE_EPOCH) return last.historyEpoch !== epoch;
    const { revision, savedHistoryId = null, savedAtMs = Infinity } = last;
    if (next.revision < revision) return true;
    return savedHistoryId === null ? this.#beganAtMs > savedAtMs : id !== null && id !== savedHistoryId;
  }

  /** A history's id is the time at which it began. NaN while the id is unknown. */
  get #beganAtMs(): number {
    return Number.parseInt(this.history.id ?? '', 16);
  }
}

/** Leaves out a candidate, whose time is 0. */
const writeTimesOf = (settings: readonly SourcedSetting[], defaultMs: number = 0): readonly number[] =>
  settings.map(({ updatedAt = defaultMs }) => new Date(updatedAt).getTime()).filter((ms) => ms > 0);

/** An object may come back as one key for each field. */
const covers = (stored: unknown, lost: unknown): boolean =>
  isFolder(stored) && isFolder(lost)
    ? Object.keys(lost).every((name) => covers(fieldAt(stored, [name]), lost[name]))
    : stored !== undefined;
