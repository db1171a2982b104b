import { withEndpoints } from '@latchkey/text';
import { hasCode, unanswered } from '../../errors/latchkey-error.js';
import { checked, REQUIRED_TEXT } from '../../options/option-checks.js';
import { warnOnce } from '../../options/option-warnings.js';
import { LiveConfig, type LiveStart } from '../live-config.js';
import type { ConfigFeed, FeedState } from './config-feed.js';
import { Hooks } from './hooks.js';
import { LastKnownGoodFile } from './last-known-good.js';
import { checkLiveOptions, type LiveConfigParts } from './live-options.js';
import { LiveSource } from './live-source.js';
import { errorOfLost, FILE_EPOCH, LostSettings } from './lost-settings.js';

/** How long the client may need to leave an endpoint that is silent or cannot serve. */
const ENDPOINT_PATIENCE_MS = 3_000;

/** Resolves when the first value has been validated and applied, and a cluster that responds knows the reader. */
export async function openLiveConfig<Value extends object>(given: LiveConfigParts<Value>): Promise<LiveConfig<Value>> {
  checked('config.live', 'path', REQUIRED_TEXT, given.path);
  const parts = { ...given, options: checkLiveOptions(given.options) };
  const unreserve = parts.options.report === false ? undefined : parts.readers.reserve();
  try {
    const start = await firstValue(parts);
    return new Promise((resolve) => {
      const live: LiveConfig<Value> = new LiveConfig(parts, start, () => resolve(live));
    });
  } finally {
    unreserve?.();
  }
}

async function firstValue<Value extends object>(parts: LiveConfigParts<Value>): Promise<LiveStart<Value>> {
  const { options, namespaces, path } = parts;
  const [source, hooks] = [new LiveSource(parts), new Hooks(parts)];
  const file =
    options.lastKnownGoodFile === undefined
      ? null
      : new LastKnownGoodFile(options.lastKnownGoodFile, [...namespaces, path], options);
  let saved = file === null ? null : await file.load();
  const savedAtMs = Date.now() - (saved?.ageMs ?? 0);
  const { contact, history } = parts.watches;
  const startedAtMs = contact.nowMs();
  // A file that no longer passes the validator is no fallback.
  let [fallback] = saved === null ? [] : await Promise.allSettled([hooks.validate(saved)]);
  const feed = fallback?.status === 'fulfilled' ? source.feed() : source.firstFeed();
  const lost = new LostSettings(history, namespaces);
  const start = { source, hooks, file, feed, lost, isClusterUp: false };
  let rejectedRevision = 0;
  try {
    const state = await (fallback?.status === 'fulfilled' ? readInTime(parts, feed) : feed.next());
    if (state === null) throw unanswered('the cluster gave no value in time', parts.whyUnanswered());
    start.isClusterUp = true;
    if (saved !== null && fallback?.status === 'fulfilled') {
      const last = { ...saved, savedAtMs, historyEpoch: FILE_EPOCH };
      lost.check(last, state);
      const whole = lost.complete(last, state);
      const lacking = errorOfLost(whole);
      // What the cluster has is newer than the file, and an object that reads once never catches up.
      const [newer] = lacking === null ? [] : await Promise.allSettled([hooks.validate(whole)]);
      if (newer?.status === 'fulfilled') [saved, fallback] = [{ ...saved, settings: whole.settings }, newer];
      if (lacking !== null) throw lacking;
    }
    rejectedRevision = state.revision;
    const value = await hooks.validate(state);
    await hooks.apply(value);
    rejectedRevision = 0;
    await file?.save(state, contact.nowMs() - startedAtMs, history.id);
    return { ...start, first: { ...state, value }, isFromFile: false, provenAtMs: startedAtMs };
  } catch (error) {
    feed.stop();
    // The file bridges an outage. It must not hide wrong credentials.
    if (hasCode(error, 'UNAUTHENTICATED', 'PERMISSION_DENIED')) throw error;
    if (saved !== null && saved.missingSecrets.length > 0)
      warnOnce(
        'LATCHKEY_LAST_KNOWN_GOOD',
        `the last-known-good file lacks the secrets ${saved.missingSecrets.join(', ')}; set lastKnownGoodSecrets to keep them`,
      );
    if (saved === null || fallback?.status !== 'fulfilled') {
      // The process will probably end with this error.
      if (rejectedRevision > 0 && (options.report !== false || parts.readers.isLoader))
        await parts.readers.startFailed({
          namespaces,
          path,
          layered: source.isMerged,
          rejectedRevision,
          reason: hooks.reasonOf(error),
        });
      throw error;
    }
    await hooks.apply(fallback.value);
    const { revision, settings, ageMs, savedHistoryId = null } = saved;
    warnOnce(
      'LATCHKEY_STALE_CONFIG',
      `${namespaces.join()}/${path} starts with old values, saved ${Math.ceil(ageMs / 1_000)} s ago in ${options.lastKnownGoodFile}: ${withEndpoints(String(error), error)}`,
    );
    const first = { revision, settings, savedHistoryId, savedAtMs, historyEpoch: FILE_EPOCH, value: fallback.value };
    return { ...start, feed: source.feed(), first, isFromFile: true, provenAtMs: startedAtMs - ageMs };
  }
}

/**
 * The first state, or null when it is time to use the file. An object that follows the cluster catches up later, so it
 * waits for a second. One that reads once would keep the old values, so it waits until every endpoint has had its turn.
 */
async function readInTime(parts: LiveConfigParts<object>, feed: ConfigFeed): Promise<FeedState | null> {
  const { options, watches, endpoints } = parts;
  const untilMs = watches.clock.nowMs() + endpoints.count * ENDPOINT_PATIENCE_MS;
  const mayYetAnswer = (): boolean =>
    options.report === false && !endpoints.haveAllFailed && watches.clock.nowMs() < untilMs;
  let reading = feed.next();
  do {
    try {
      const state = await Promise.race([reading, watches.pause().then(() => null)]);
      if (state !== null) return state;
    } catch (error) {
      // A short `requestTimeoutMs` can end a read before the client has reached the last endpoint.
      if (!hasCode(error, 'UNAVAILABLE') || !mayYetAnswer()) throw error;
      reading = feed.next();
      reading.catch(() => undefined);
    }
  } while (mayYetAnswer());
  return null;
}
