import type { ChangeContext, ConfigNote, WireDifference } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { key as toKey } from '@latchkey/state-machine';
import type { RunCall } from '../../call/call.js';
import { textOfBytes } from '../../wire/key-text.js';
import { commentOf, settingKey } from '../settings/config-command.js';
import type { ConfigParts } from '../commit/config-parts.js';
import { warningAbout } from '../settings/warning-text.js';

const MAX_NOTES = 20;

/** `revision` is the one that the changes were computed from. */
type Replacement = { readonly changes: readonly WireDifference[]; readonly call: RunCall; readonly revision: number };

/** The author that the history would record for this request. */
export function authorOf({ reader, clock }: ConfigParts, request: ChangeContext, { origin }: RunCall): string {
  const actor = reader.auth.isEnabled ? reader.auth.actor(origin.credential ?? '', clock.wallTimeMs()) : null;
  return actor === null ? (request.author ?? '') : textOfBytes(actor.identity);
}

/** Names the authors and comments of the values that an import replaces, unless they are the caller's own. */
export function* replacedNotes(
  parts: ConfigParts,
  request: ChangeContext & { readonly namespace: string },
  { changes, call, revision }: Replacement,
): Steps<readonly ConfigNote[]> {
  const { reader } = parts;
  const own = authorOf(parts, request, call);
  const byOrigin = new Map<string, string[]>();
  for (const { key } of changes) {
    yield;
    const versions = reader.configHistory.versions(toKey(settingKey(request.namespace, key)));
    const version = versions.findLast(({ modRevision }) => modRevision <= revision);
    if (version === undefined) continue;
    const [author, comment] = [textOfBytes(version.author), textOfBytes(version.comment)];
    // Without names, only a comment tells that a person had a reason.
    const isOwn = author === own && (own !== '' || comment === '' || comment === commentOf(request));
    if (isOwn) continue;
    const origin = `${author || 'an unnamed author'}${comment && ` (${JSON.stringify(comment)})`}`;
    if (byOrigin.get(origin)?.push(key) === undefined && byOrigin.size < MAX_NOTES) byOrigin.set(origin, [key]);
  }
  return [...byOrigin].flatMap(([origin, keys]) =>
    warningAbout('REPLACED', keys, (named) => `${named}: replaces a change by ${origin}`),
  );
}
