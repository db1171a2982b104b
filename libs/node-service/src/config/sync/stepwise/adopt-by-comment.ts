// A cluster at version 7 has no record of syncs, so a value is adopted by writing it again with a sync's comment.
import { MAX_CHANGE_BYTES, MAX_CHANGE_KEYS } from '@latchkey/contracts';
import { key as toKey } from '@latchkey/state-machine';
import { withoutRetry } from '../../../auth/principal.js';
import type { RunCall } from '../../../requests/handler.js';
import { bytesOfText } from '../../../wire/key-text.js';
import { changeCommandOf, settingKey } from '../../config-command.js';
import { commit, type ConfigParts } from '../../config-parts.js';
import { adoptionComment } from '../comments.js';
import type { Compared } from '../compare-file.js';

const MAX_DROPPED_PER_COMMENT = 64;

type Adoption = { readonly keys: readonly string[]; readonly dropped: readonly string[] };

/** The changes that record a comparison. Each writes stored values again. That would abort a roll-out of them, so those wait. */
export function adoptionsOf({ reader }: ConfigParts, namespace: string, compared: Compared): readonly Adoption[] {
  const candidate = reader.rollouts.running.get(settingKey(namespace))?.candidate;
  const isFree = (key: string): boolean => candidate?.has(bytesOfText(key)) !== true;
  const adoptions: { keys: string[]; dropped: string[] }[] = [];
  let byteCount = Infinity;
  for (const key of compared.adopted.filter(isFree)) {
    const size = Buffer.byteLength(key) + (compared.stored.get(key)?.length ?? 0);
    byteCount += size;
    if (byteCount > MAX_CHANGE_BYTES || adoptions.at(-1)?.keys.length === MAX_CHANGE_KEYS) {
      adoptions.push({ keys: [], dropped: [] });
      byteCount = size;
    }
    adoptions.at(-1)?.keys.push(key);
  }
  const adopted = new Set(compared.adopted);
  const bearer = compared.equal.find((key) => isFree(key) && !adopted.has(key)) ?? adoptions[0]?.keys[0];
  if (bearer === undefined) return adoptions;
  const dropped = compared.released.filter((key) => !compared.stored.has(key));
  for (let at = 0; at < dropped.length; at += MAX_DROPPED_PER_COMMENT)
    adoptions.push({ keys: [bearer], dropped: dropped.slice(at, at + MAX_DROPPED_PER_COMMENT) });
  return adoptions.length === 0 && compared.bases.head.isPurged ? [{ keys: [bearer], dropped: [] }] : adoptions;
}

/** @throws WireError REVISION_MISMATCH if one of the keys is written meanwhile */
export async function adoptByComment(parts: ConfigParts, compared: Compared, { origin }: RunCall): Promise<void> {
  const { namespace, fileName, author = '' } = compared.request;
  const revisions = new Map<string, number>();
  // A later revision than the comparison's belongs to another value, so it must fail the condition.
  const revisionOf = (key: string): number =>
    revisions.get(key) ??
    Math.min(compared.revision, parts.reader.get(toKey(settingKey(namespace, key)))?.modRevision ?? compared.revision);
  for (const { keys, dropped } of adoptionsOf(parts, namespace, compared)) {
    const changes = keys.map((key) => ({ key, value: compared.stored.get(key) ?? null, ifRevision: revisionOf(key) }));
    const command = changeCommandOf({ namespace, changes, author, comment: adoptionComment(fileName, dropped) });
    const outcome = await commit(parts, command, withoutRetry(origin));
    for (const key of keys) revisions.set(key, outcome?.revision ?? 0);
  }
}
