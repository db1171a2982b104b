// The comment on a sync's versions. From cluster version 8 on it is only for people; before, it is the record itself.
import { createHash } from 'node:crypto';
import { MAX_COMMENT_BYTES } from '@latchkey/contracts';
import { DROPPED_HASH_CHARACTERS, DROPPED_MARK, SYNC_MARK } from '@latchkey/state-machine';

/** The end of the text makes room for the mark. */
export function syncComment(fileName: string, text: string = ''): string {
  const bytes = Buffer.from(`${SYNC_MARK}${fileName}] ${text}`.trimEnd());
  return new TextDecoder().decode(bytes.subarray(0, MAX_COMMENT_BYTES), { stream: true });
}

export const adoptionComment = (fileName: string, droppedKeys: readonly string[]): string =>
  syncComment(
    fileName,
    droppedKeys.length === 0 ? 'adopted' : [DROPPED_MARK, ...droppedKeys.map(droppedHash)].join(' '),
  );

export const droppedHash = (key: string): string =>
  createHash('sha256').update(key).digest('base64url').slice(0, DROPPED_HASH_CHARACTERS);
