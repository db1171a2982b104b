import { invariant, type LogIndex, type NodeId } from '@latchkey/raft';
import type { LossReason, PeerRecord } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import type { QueryRunner } from 'typeorm';
import { ClaimEntity } from '../entities/claim.entity.js';
import { IdentityEntity } from '../entities/identity.entity.js';
import { PeerEntity } from '../entities/peer.entity.js';
import { claimColumns, readClaims } from './claim-record.js';
import { checksumOfPeer, checksumOfSelf, claimedByAnother, readSelf, type SelfRecord } from './identity-record.js';
import { IDENTITY_TABLE, PEER_TABLE } from '../schema-names.js';

/**
 * Fences peer writes: a claim by another store object waits for this row lock, and then changes the owner. The fence
 * checks the owner and not the epoch, because peer records stay valid when the same owner reloads. Peers are written
 * for as long as a node runs, so each write is one statement: a process that froze inside a transaction would keep its
 * successor from claiming the store.
 */
const OWNER = `WITH owner AS (SELECT FROM ${IDENTITY_TABLE} WHERE owner = $1 FOR SHARE)`;

const REMEMBER_PEERS = `${OWNER},
  written AS (
    INSERT INTO ${PEER_TABLE} AS held (node, store_id, epoch, term, last_index, mark, known_index, checksum)
    SELECT r.node, r.store_id, r.epoch, r.term, r.last_index, r.mark, r.known_index, r.checksum
    FROM owner
      CROSS JOIN unnest($2::text[], $3::text[], $4::bigint[], $5::bigint[], $6::bigint[], $7::bigint[], $8::bigint[], $9::bigint[])
      AS r(node, store_id, epoch, term, last_index, mark, known_index, checksum)
    ON CONFLICT (node) DO UPDATE
    SET store_id = excluded.store_id, epoch = excluded.epoch, term = excluded.term, last_index = excluded.last_index,
        mark = excluded.mark, known_index = excluded.known_index, checksum = excluded.checksum)
  SELECT FROM owner`;

const FORGET_PEERS = `${OWNER},
  gone AS (DELETE FROM ${PEER_TABLE} WHERE node = ANY($2::text[]) AND EXISTS (SELECT FROM owner))
  SELECT FROM owner`;

/** @throws LogStoreError fenced, corrupt; any error of the client */
export async function writePeers(runner: QueryRunner, owner: string, records: readonly PeerRecord[]): Promise<void> {
  // A statement must not write one row twice.
  const unique = [...new Map(records.map((record) => [record.node, record])).values()];
  const values = [
    owner,
    unique.map(({ node }) => node),
    unique.map(({ storeId }) => storeId),
    unique.map(({ epoch }) => epoch),
    unique.map(({ term }) => term),
    unique.map(({ lastIndex }) => lastIndex),
    unique.map(({ mark }) => mark),
    unique.map(({ knownIndex }) => knownIndex),
    unique.map(checksumOfPeer),
  ];
  await writeAsOwner(runner, REMEMBER_PEERS, values);
}

/** @throws LogStoreError fenced, corrupt; any error of the client */
export async function erasePeers(runner: QueryRunner, owner: string, nodes: readonly NodeId[]): Promise<void> {
  await writeAsOwner(runner, FORGET_PEERS, [owner, nodes]);
}

/**
 * Records the initial members. Writing the same ones again is allowed, for retries after an unknown outcome.
 * @throws LogStoreError fenced, corrupt; any error of the client
 * @throws InvariantViolation if different members are already recorded
 */
export function writeFounders(runner: QueryRunner, owner: string, founders: readonly NodeId[]): Promise<void> {
  return asOwner(runner, owner, async (client) => {
    const self = await readSelf(client);
    const isSame = self.founders === null || JSON.stringify(self.founders) === JSON.stringify(founders);
    invariant(isSame, 'different initial members are already recorded');
    await writeSelf(runner, owner, { ...self, founders });
  });
}

/**
 * Records `joinedIndex`, unless a greater one is recorded.
 * @throws LogStoreError fenced, corrupt; any error of the client
 */
export function writeJoined(runner: QueryRunner, owner: string, joinedIndex: LogIndex): Promise<void> {
  return asOwner(runner, owner, async (client) => {
    const self = await readSelf(client);
    const isLater = joinedIndex > self.joinedIndex;
    if (isLater) await writeSelf(runner, owner, { ...self, joinedIndex });
  });
}

/**
 * Marks the store as lost. A second call keeps the first reason.
 * @throws LogStoreError fenced, corrupt; any error of the client
 */
export function writeLoss(runner: QueryRunner, owner: string, reason: LossReason): Promise<void> {
  return asOwner(runner, owner, async (client) => {
    const self = await readSelf(client);
    if (self.lost === null) await writeSelf(runner, owner, { ...self, lost: reason });
  });
}

/** For a store that has started a new history. @throws LogStoreError fenced, corrupt; any error of the client */
export function eraseLoss(runner: QueryRunner, owner: string): Promise<void> {
  return asOwner(runner, owner, async (client) =>
    writeSelf(runner, owner, { ...(await readSelf(client)), lost: null }),
  );
}

/**
 * Atomically sets `wantsVoteBack` and deletes the peer record of `node`.
 * @throws LogStoreError fenced, corrupt; any error of the client
 */
export function writeVoteWanted(runner: QueryRunner, owner: string, node: NodeId): Promise<void> {
  return asOwner(runner, owner, async (client) => {
    await writeSelf(runner, owner, { ...(await readSelf(client)), wantsVoteBack: true });
    await runner.manager.getRepository(PeerEntity).delete({ node });
  });
}

/**
 * Marks the claim at `epoch` as kept, unless it was already pruned.
 * @throws LogStoreError fenced, corrupt; any error of the client
 */
export function writeKept(runner: QueryRunner, owner: string, epoch: number): Promise<void> {
  return asOwner(runner, owner, async (client) => {
    const claim = (await readClaims(client)).find((known) => known.epoch === epoch);
    if (claim === undefined) return;
    const { kept, checksum } = claimColumns({ ...claim, isKept: true });
    await runner.manager.getRepository(ClaimEntity).update({ epoch: String(epoch) }, { kept, checksum });
  });
}

async function writeSelf({ manager }: QueryRunner, owner: string, self: SelfRecord): Promise<void> {
  const columns = { ...self, joinedIndex: String(self.joinedIndex), checksum: String(checksumOfSelf(self)) };
  await manager.getRepository(IdentityEntity).update({ owner }, columns);
}

/**
 * Runs `write` in a transaction that keeps out other claims. It is not rolled back: a failed connection is discarded.
 */
async function asOwner(
  runner: QueryRunner,
  owner: string,
  write: (client: ClientBase) => Promise<void>,
): Promise<void> {
  await runner.startTransaction();
  const identities = runner.manager.getRepository(IdentityEntity);
  const [owned] = await identities.find({ where: { owner }, lock: { mode: 'for_no_key_update' } });
  if (owned === undefined) await refuse(runner);
  await write(await runner.connect());
  await runner.commitTransaction();
}

async function writeAsOwner(runner: QueryRunner, text: string, values: unknown[]): Promise<void> {
  const owners = await runner.manager.query<unknown[]>(text, values);
  if (owners.length !== 1) await refuse(runner);
}

async function refuse(runner: QueryRunner): Promise<never> {
  // Reports a missing row as damage.
  await readSelf(await runner.connect());
  throw claimedByAnother();
}
