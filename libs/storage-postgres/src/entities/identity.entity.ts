import { EntitySchema } from 'typeorm';
import { SCHEMA } from '../schema-names.js';

/** The store's identity, except for its id and epoch, which are in the store row; see `StoreIdentity`. */
export type IdentityColumns = {
  /** Always 1. */
  readonly id: number;
  /** The store object that made the latest claim. Identity writes by any other object match no row. */
  readonly owner: string | null;
  readonly wantsVoteBack: boolean;
  readonly founders: readonly string[] | null;
  /** BIGINT, as text. */
  readonly joinedIndex: string;
  /** Why the store's data must no longer be used; null if it is usable. */
  readonly lost: string | null;
  /** Covers the four columns above. BIGINT, as text. */
  readonly checksum: string;
};

export const IdentityEntity = new EntitySchema<IdentityColumns>({
  name: 'identity',
  schema: SCHEMA,
  columns: {
    id: { type: 'smallint', primary: true },
    owner: { type: 'uuid', nullable: true },
    wantsVoteBack: { type: 'boolean', name: 'wants_vote_back' },
    founders: { type: 'text', array: true, nullable: true },
    joinedIndex: { type: 'bigint', name: 'joined_index', default: 0 },
    lost: { type: 'text', nullable: true },
    checksum: { type: 'bigint' },
  },
});
