import type { Replica } from '../../apps/server/src/embedding/custom-replica.js';

declare const replica: Replica<number>;

// It takes no options, so it fits as a callback whatever that is given.
void replica.propose(new Uint8Array(1)).then(replica.readBarrier);
