import { logIndex, nodeId, term } from '@latchkey/raft';
import type { PeerRecord } from '@latchkey/replica';

/** A sample peer record. Its numbers all differ, so that swapped fields are noticed. */
export const PEER: PeerRecord = {
  node: nodeId('n2'),
  storeId: 'two',
  epoch: 3,
  mark: 7,
  term: term(2),
  lastIndex: logIndex(9),
  knownIndex: logIndex(4),
};
