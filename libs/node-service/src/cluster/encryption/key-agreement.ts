import { createHmac, type KeyObject } from 'node:crypto';
import type { NodeId } from '@latchkey/raft';
import type { KeyCheck, PeerVersions } from '../upgrade/peer-versions.js';

const CHECK_CHARACTERS = 16;

/** The check values of the encryption keys, the active key first. */
export function keyChecksOf(keys: ReadonlyMap<string, KeyObject>): KeyCheck[] {
  return [...keys].map(([id, key]) => ({
    id,
    check: createHmac('sha256', key).update('latchkey key check').digest('hex').slice(0, CHECK_CHARACTERS),
  }));
}

/** Null if `keys` has the needed key, or none is needed. */
export function whyKeyIsMissing(keys: readonly KeyCheck[] | undefined, needed: KeyCheck | undefined): string | null {
  const held = keys?.find(({ id }) => id === needed?.id);
  if (needed === undefined || held?.check === needed.check) return null;
  const cause = held === undefined ? 'lacks the encryption key' : 'has a different encryption key named';
  return `${cause} "${needed.id}"`;
}

/** Describes each key that a peer encrypts with and this node lacks. */
export function missingPeerKeys(peers: Pick<PeerVersions, 'own' | 'of'>, connected: readonly NodeId[]): string[] {
  return connected.flatMap((peer) => {
    const cause = whyKeyIsMissing(peers.own.keys, peers.of(peer)?.keys?.[0]);
    return cause === null ? [] : `it cannot decrypt secrets that are written through ${peer}: it ${cause}`;
  });
}
