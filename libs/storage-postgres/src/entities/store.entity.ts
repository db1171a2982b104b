import { EntitySchema } from 'typeorm';
import { SCHEMA } from '../schema-names.js';

/**
 * The store row: the single row that holds the store's node and cluster, its current writer, and Raft's hard state.
 * Every log write updates it, for two reasons. The update is the fence, since it matches no row once another process
 * has claimed the store. It also records the end of the log, since a checksum chain cannot reveal missing last rows.
 */
export type StoreRecord = {
  /** Always 1. */
  readonly id: number;
  /** Generated when the store is created, and replaced when it is reset. */
  readonly storeId: string;
  readonly clusterId: string;
  readonly nodeId: string;
  readonly format: number;
  /** Incremented by each claim. Every write checks it. This and the numbers below are BIGINT, read as text. */
  readonly epoch: string;
  /** The id of the store object that made the latest claim, which lets that object recognize its own claim. */
  readonly owner: string | null;
  readonly currentTerm: string;
  readonly votedFor: string | null;
  readonly lastIndex: string;
  readonly lastChecksum: string;
  /** Covers the four columns above. */
  readonly stateChecksum: string;
};

export const StoreEntity = new EntitySchema<StoreRecord>({
  name: 'store',
  schema: SCHEMA,
  columns: {
    id: { type: 'smallint', primary: true },
    storeId: { type: 'text', name: 'store_id' },
    clusterId: { type: 'text', name: 'cluster_id' },
    nodeId: { type: 'text', name: 'node_id' },
    format: { type: 'integer' },
    epoch: { type: 'bigint' },
    owner: { type: 'uuid', nullable: true },
    currentTerm: { type: 'bigint', name: 'current_term' },
    votedFor: { type: 'text', name: 'voted_for', nullable: true },
    lastIndex: { type: 'bigint', name: 'last_index' },
    lastChecksum: { type: 'bigint', name: 'last_checksum' },
    stateChecksum: { type: 'bigint', name: 'state_checksum' },
  },
});
