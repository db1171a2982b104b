import { randomInt, randomUUID } from 'node:crypto';
import { invariant, logIndex } from '@latchkey/raft';
import { LogStoreError, rememberedClaims, type RememberedClaim, type StoreIdentity } from '@latchkey/replica';
import type { RecordFile } from '../file/record-file.js';
import { jsonRecord, type StoredRecord } from '../file/records.js';
import { unusableFile } from '../file/store-errors.js';
import { emptyHead, hasHead, headRecord } from '../log/log-head.js';
import type { LmdbStoreOptions, StoreFiles } from '../store-directory.js';

/** Raise it with any change to the records that an older version would misread. */
const STORE_FORMAT = 6;
/** A store keeps this format until it holds entries of cluster version 6. */
const FIRST_FORMAT = 1;
const FORMAT_OF_CLUSTER_VERSION: Readonly<Record<number, number>> = {
  5: FIRST_FORMAT,
  6: 2,
  7: 3,
  8: 4,
  9: 5,
  10: STORE_FORMAT,
};
const LABEL_KEY = Buffer.from('@label');
const IDENTITY_KEY = Buffer.from('@identity');
const MARK_COUNT = 2 ** 48 - 1;

/** Written when the store is created. Only its format changes. */
type Label = { readonly format: number; readonly nodeId: string; readonly clusterId: string };

export type StoredIdentity = Omit<StoreIdentity, 'isNew' | 'claims'> & { readonly claims: readonly RememberedClaim[] };

export function identityRecord(identity: StoredIdentity): StoredRecord {
  return jsonRecord(IDENTITY_KEY, identity);
}

export function readIdentity(log: RecordFile): StoredIdentity {
  const identity = log.getJson(IDENTITY_KEY);
  if (identity === null || log.get(LABEL_KEY) === null) throw unusableFile(log.path, 'its identity is missing');
  // The checksum shows that identityRecord wrote it.
  return identity as StoredIdentity;
}

export function withClaim(identity: StoredIdentity, epoch: number): StoredIdentity {
  return { ...identity, epoch, claims: rememberedClaims(identity.claims, { epoch, mark: randomInt(MARK_COUNT) }) };
}

/** Fences older processes and raises the epoch. Initialises a new store. */
export async function claimStore({ log, state }: StoreFiles, options: LmdbStoreOptions): Promise<void> {
  // Checked before the claim too, so that a misconfigured node does not stop the rightful one.
  refuseForeign(log, options);
  await log.claim();
  await state.claim();
  await log.exclusive(() => {
    refuseForeign(log, options);
    if (log.get(LABEL_KEY) === null && !hasHead(log)) return log.commit(firstRecords(options));
    const identity = readIdentity(log);
    return log.commit([identityRecord(withClaim(identity, identity.epoch + 1))]);
  });
}

/** Null in a new store. @throws LogStoreError `foreign` for a newer format */
export function readLabel(log: RecordFile): Label | null {
  // The checksum shows that firstRecords wrote it.
  const label = log.getJson(LABEL_KEY) as Label | null;
  if (label !== null && label.format > STORE_FORMAT) {
    const formats = `format ${label.format}, and this version reads up to format ${STORE_FORMAT}`;
    throw new LogStoreError('foreign', `${log.path} has ${formats}; upgrade Latchkey`);
  }
  return label;
}

export const allowsSegments = (log: RecordFile): boolean => (readLabel(log)?.format ?? FIRST_FORMAT) > FIRST_FORMAT;

/** Makes builds that predate the cluster version refuse the store. The format never goes down. */
export function raiseStoreFormat(log: RecordFile, clusterVersion: number): Promise<void> {
  const format = FORMAT_OF_CLUSTER_VERSION[clusterVersion];
  invariant(format !== undefined, `cluster version ${clusterVersion} needs a newer Latchkey`);
  return log.exclusive(async () => {
    const label = readLabel(log);
    if (label === null) throw unusableFile(log.path, 'its identity is missing');
    if (label.format < format) await log.commit([jsonRecord(LABEL_KEY, { ...label, format })]);
  });
}

function refuseForeign(log: RecordFile, { nodeId, clusterId }: LmdbStoreOptions): void {
  const label = readLabel(log);
  if (label === null || (label.nodeId === nodeId && label.clusterId === clusterId)) return;
  throw new LogStoreError(
    'foreign',
    `${log.path} belongs to node ${label.nodeId} of cluster ${label.clusterId}, not to ${nodeId} of ${clusterId}; ` +
      'give each node its own data directory',
  );
}

function firstRecords({ nodeId, clusterId }: LmdbStoreOptions): StoredRecord[] {
  const label: Label = { format: FIRST_FORMAT, nodeId, clusterId };
  const identity: StoredIdentity = {
    storeId: randomUUID(),
    epoch: 0,
    claims: [],
    wantsVoteBack: false,
    founders: null,
    joinedIndex: logIndex(0),
    lost: null,
    peers: [],
  };
  return [jsonRecord(LABEL_KEY, label), identityRecord(withClaim(identity, 1)), headRecord(emptyHead())];
}
