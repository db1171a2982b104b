import { key as toKey, leaseNeed, queueNeed, singleKey, type StateReader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { textOfBytes } from '../../wire/key-text.js';
import type { Viewer } from './listing.js';

/**
 * Checks the caller's rights for each row, so that a listing that takes several turns of the event loop respects a
 * revocation.
 */
export const viewerOf = ({ may }: Guard, reader: Pick<StateReader, 'auth'>): Viewer => ({
  mayKey: (permission, key) => may({ permission, range: singleKey(toKey(key)) }),
  mayQueue: (action, space, name) => may(queueNeed(action === 'release' ? 'write' : 'read', space, name)),
  maySeeLease: (leaseId) => may(leaseNeed(leaseId)),
  identityOf: (leaseId) => {
    const owner = reader.auth.leaseOwner(leaseId);
    return owner === undefined ? null : textOfBytes(owner);
  },
});
