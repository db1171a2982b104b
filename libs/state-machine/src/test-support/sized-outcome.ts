import { key, revision } from '../ids.js';
import type { PutOutcome } from '../outcomes.js';
import { RECORD_BYTES } from '../sessions/outcome-bytes.js';

/** An outcome whose `outcomeBytes` is `size`. It has one record, with a key of one byte. */
export const outcomeOfSize = (size: number): PutOutcome => ({
  type: 'put',
  revision: revision(5),
  previous: {
    key: key('a'),
    value: new Uint8Array(size - RECORD_BYTES),
    createRevision: revision(2),
    modRevision: revision(2),
    version: 1,
    leaseId: null,
    updatedAtMs: 0,
  },
});
