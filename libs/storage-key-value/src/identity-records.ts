import { randomInt, randomUUID } from 'node:crypto';
import { logIndex } from '@latchkey/raft';
import { LogStoreError, rememberedClaims, type RememberedClaim, type StoreIdentity } from '@latchkey/replica';
import type { Connection } from './connection.js';
import { jsonOf } from './records.js';

/** Raise it with any change to the records that an older version would misread. */
const STORE_FORMAT = 1;
const MARK_COUNT = 2 ** 48 - 1;

export const LABEL_KEY = Buffer.from('@label');
export const IDENTITY_KEY = Buffer.from('@identity');

export type StoreOptions = {
  readonly nodeId: string;
  readonly clusterId: string;
  /** The newest cluster version whose entries this build can read. */
  readonly supportedClusterVersion: number;
};

/** Says which nodes and builds may open the store. */
export type Label = {
  readonly format: number;
  readonly nodeId: string;
  readonly clusterId: string;
  readonly clusterVersion: number;
};

export type StoredIdentity = Omit<StoreIdentity, 'isNew' | 'claims'> & { readonly claims: readonly RememberedClaim[] };

export function newLabel({ nodeId, clusterId }: StoreOptions): Label {
  return { format: STORE_FORMAT, nodeId, clusterId, clusterVersion: 0 };
}

export async function readLabel(connection: Connection): Promise<Label> {
  const [value] = await connection.get([LABEL_KEY]);
  // The checksum shows that this library wrote it.
  return jsonOf(LABEL_KEY, value) as Label;
}

/** @throws LogStoreError `foreign` */
export function refuseForeign(label: Label, { nodeId, clusterId, supportedClusterVersion }: StoreOptions): void {
  const refuse = (reason: string): never => {
    throw new LogStoreError('foreign', `the key-value store ${reason}`);
  };
  if (label.format !== STORE_FORMAT)
    refuse(`has format ${label.format}, and this version reads format ${STORE_FORMAT}; upgrade Latchkey`);
  if (label.nodeId !== nodeId || label.clusterId !== clusterId) {
    const owner = `node ${label.nodeId} of cluster ${label.clusterId}`;
    refuse(`belongs to ${owner}, not to ${nodeId} of ${clusterId}; give each node a store of its own`);
  }
  if (label.clusterVersion > supportedClusterVersion) {
    const versions = `cluster version ${label.clusterVersion}, and this build supports ${supportedClusterVersion}`;
    refuse(`was written by a newer Latchkey: it needs ${versions}; upgrade Latchkey`);
  }
}

export function newIdentity(): StoredIdentity {
  const membership = { wantsVoteBack: false, founders: null, joinedIndex: logIndex(0), peers: [] };
  return { storeId: randomUUID(), epoch: 0, claims: [], lost: null, ...membership };
}

export async function readIdentity(connection: Connection): Promise<StoredIdentity> {
  const [value] = await connection.get([IDENTITY_KEY]);
  // The checksum shows that this library wrote it.
  return jsonOf(IDENTITY_KEY, value) as StoredIdentity;
}

export function withClaim(identity: StoredIdentity, epoch: number): StoredIdentity {
  return { ...identity, epoch, claims: rememberedClaims(identity.claims, { epoch, mark: randomInt(MARK_COUNT) }) };
}
