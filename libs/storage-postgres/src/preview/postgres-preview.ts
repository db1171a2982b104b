import { LogStoreError, type StateRow, type StorePreview } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { readRecord, type CheckpointRecord } from '../checkpoint/checkpoint-record.js';
import { BEGIN_VIEW } from '../checkpoint/checkpoint-view.js';
import { shownAddress } from '../connection/database-address.js';
import { storeFailure } from '../connection/postgres-failure.js';
import { sessionName } from '../connection/session-names.js';
import { StoreConnection } from '../connection/store-connection.js';
import { PLACE } from '../copies/fingerprint.js';
import { claimedByAnother } from '../identity/identity-record.js';
import { readTail } from '../log/log-reader.js';
import { BATCH_TABLE, IDENTITY_TABLE, ROW_TABLE, STORE_ROW } from '../schema-names.js';
import { readCurrentVersions, readSections } from './partial-reads.js';

/** A store whose leases are known to continue: its owner, its id and its `PLACE`. */
type JudgedStore = { readonly owner: string; readonly storeId: string; readonly place: string };

/** The load waits for this read, and only the load ends the stalled sessions of an earlier process. */
const BEGIN_PREVIEW = `
  BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY;
  SET LOCAL lock_timeout = 500;
  LOCK TABLE ${BATCH_TABLE}, ${ROW_TABLE} IN ACCESS SHARE MODE`;

const SELECT_IF_JUDGED = `SELECT FROM ${STORE_ROW} AND owner = $1 AND store_id = $2 AND ${PLACE} = $3`;
/** It commits a write, because a primary that has lost its synchronous replica in a failover still serves reads. */
const CONFIRM = `UPDATE ${IDENTITY_TABLE} SET owner = $1 WHERE owner = $1 AND EXISTS (${SELECT_IF_JUDGED})`;

/** Has a connection of its own, so that no confirmation waits for the load. */
export class PostgresPreview implements StorePreview {
  private readonly connections = new Map<'claim' | 'history', StoreConnection>();
  private checkpoint: CheckpointRecord | null = null;
  private isClosed = false;

  constructor(private readonly options: JudgedStore & { readonly url: string; readonly nodeId: string }) {}

  read(sections: readonly number[]): ReturnType<StorePreview['read']> {
    return this.connected('claim', async (client) => {
      await client.query(BEGIN_PREVIEW);
      await this.asOwner(client, SELECT_IF_JUDGED);
      const { record, epoch } = await readRecord(client);
      const rows = record.meta === null ? [] : await readSections(client, record.generation, sections);
      const tail = await readTail(client, record, epoch);
      await client.query('COMMIT');
      this.checkpoint = record;
      return { rows, tail };
    });
  }

  readCurrentVersions(prefixes: readonly string[]): Promise<readonly StateRow[]> {
    return this.connected('history', async (client) => {
      await client.query(BEGIN_VIEW);
      await this.asOwner(client, SELECT_IF_JUDGED);
      const { record, epoch } = await readRecord(client);
      if (record.meta?.index !== this.checkpoint?.meta?.index)
        throw new LogStoreError('unavailable', 'a later checkpoint has been saved');
      const rows = await readCurrentVersions(client, { ...record, epoch, owner: this.options.owner }, prefixes);
      await client.query('COMMIT');
      return rows;
    });
  }

  confirmClaim(): Promise<void> {
    return this.connected('claim', (client) => this.asOwner(client, CONFIRM));
  }

  close(): void {
    this.isClosed = true;
    for (const connection of this.connections.values()) void connection.end();
    this.connections.clear();
  }

  private async asOwner(client: ClientBase, statement: string): Promise<void> {
    const { owner, storeId, place } = this.options;
    const { rowCount } = await client.query(statement, [owner, storeId, place]);
    if (rowCount !== 1) throw claimedByAnother();
  }

  private async connected<Result>(
    purpose: 'claim' | 'history',
    work: (client: ClientBase) => Promise<Result>,
  ): Promise<Result> {
    const { url, nodeId } = this.options;
    let connection = this.connections.get(purpose);
    try {
      connection ??= await StoreConnection.open(url, sessionName(nodeId, purpose));
      if (this.isClosed) throw new LogStoreError('unavailable', 'the load has ended');
      this.connections.set(purpose, connection);
      return await work(connection.client);
    } catch (error) {
      connection?.destroy();
      this.connections.delete(purpose);
      throw storeFailure(error, { stage: 'reading', database: shownAddress(url) });
    }
  }
}
