// The comment on a sync's versions. It is only for people.
import { createHash } from 'node:crypto';
import { MAX_COMMENT_BYTES } from '@latchkey/contracts';
import { DROPPED_HASH_CHARACTERS, SYNC_MARK } from '@latchkey/state-machine';
import { cutToBytes } from '@latchkey/text';

/** The end of the text makes room for the mark. */
export function syncComment(fileName: string, text: string = ''): string {
  return cutToBytes(`${SYNC_MARK}${fileName}] ${text}`.trimEnd(), MAX_COMMENT_BYTES);
}

/** How the comments of cluster version 7 name a dropped key, which migrated records keep. */
export const droppedHash = (key: string): string =>
  createHash('sha256').update(key).digest('base64url').slice(0, DROPPED_HASH_CHARACTERS);
