import { EntitySchema } from 'typeorm';
import { SCHEMA } from '../schema-names.js';

/** One claim of the store by a process; see `StoreIdentity.claims`. BIGINT columns are read as text. */
export type ClaimColumns = {
  readonly epoch: string;
  readonly mark: string;
  /** Whether the node participated in Raft under this claim. */
  readonly kept: boolean;
  /** Covers all the columns above. */
  readonly checksum: string;
};

export const ClaimEntity = new EntitySchema<ClaimColumns>({
  name: 'claim',
  schema: SCHEMA,
  columns: {
    epoch: { type: 'bigint', primary: true },
    mark: { type: 'bigint' },
    kept: { type: 'boolean' },
    checksum: { type: 'bigint' },
  },
});
