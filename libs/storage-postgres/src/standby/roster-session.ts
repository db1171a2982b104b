// A heartbeat is a counter in the key of an advisory lock. Unlike a row, it leaves no dead tuples behind a long
// transaction, ends with its session, and is in no dump, replica or clone.
import { randomInt } from 'node:crypto';
import type { ProcessEntry, RosterView } from '@latchkey/replica';
import type { QueryConfig, QueryResultRow } from 'pg';
import { withTimeout } from '../connection/pg-internals.js';
import { ANSWER_TIMEOUT_MS, type StoreConnection } from '../connection/store-connection.js';
import { SIGHTING, type Sighting } from '../copies/sighting.js';
import { IDENTITY_TABLE, PROCESS_TABLE, STORE_ROW, STORE_TABLE } from '../schema-names.js';
import { LoginProbe } from './login-probe.js';

type Beat = RosterView & { readonly sighting: Sighting };

const CHANNEL = 'latchkey_process';
const KEY_RANGE = 2 ** 31;
/** A link that drops bytes in silence must be replaced while leases last. A slow database gets more time. */
const MIN_TIMEOUT_MS = 2_000;
const TIMEOUT_FACTOR = 4;

/** Adds no row to emptied tables, where it would collide with the one that a restore is about to load. */
const PUBLISH = `
  WITH published AS (
    INSERT INTO ${PROCESS_TABLE} (id, heartbeat_key, entry) SELECT $1::uuid, $2::integer, $3::jsonb
    WHERE EXISTS (SELECT FROM ${IDENTITY_TABLE} WHERE owner IS NULL) OR pg_relation_size('${STORE_TABLE}') > 0
    ON CONFLICT (id) DO UPDATE SET heartbeat_key = $2, entry = $3)
  SELECT pg_notify('${CHANNEL}', $1::text)`;

/** The owner is read from the identity's row, because the store's may lie behind millions of dead tuples. */
const BEAT = `
  WITH heartbeats AS MATERIALIZED (
    SELECT classid::bigint AS heartbeat_key, classid || ' ' || max(objid::bigint) AS heartbeat FROM pg_locks
    WHERE locktype = 'advisory' AND objsubid = 2 AND mode = 'ShareLock'
      AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
    GROUP BY classid)
  SELECT CASE WHEN pg_try_advisory_lock_shared($1, $3) THEN pg_advisory_unlock_shared($1, $2) END AS advanced,
         owner,
         ${SIGHTING} AS sighting,
         CASE WHEN owner NOT IN (SELECT id FROM ${PROCESS_TABLE}) THEN (SELECT xmin::text FROM ${STORE_ROW}) END
           AS "unlistedHeartbeat",
         (SELECT coalesce(jsonb_agg(entry || jsonb_build_object('heartbeat', heartbeat) ORDER BY entry ->> 'name'), '[]')
          FROM ${PROCESS_TABLE} LEFT JOIN heartbeats USING (heartbeat_key)) AS processes
  FROM ${IDENTITY_TABLE}`;

const FORGET = `
  DELETE FROM ${PROCESS_TABLE} WHERE id = ANY ($1) AND id IS DISTINCT FROM (SELECT owner FROM ${IDENTITY_TABLE})`;

/** The database session that carries a process's heartbeat. Discard it after any error. */
export class RosterSession {
  private id: string | null = null;
  private key = 0;
  private count = 0;
  private published = '';
  private timeoutMs = ANSWER_TIMEOUT_MS;
  /** A load can block the thread, after which a timeout fires before the waiting response is read. */
  private isLoading = false;
  private readonly probe: LoginProbe;

  constructor(readonly connection: StoreConnection) {
    this.probe = new LoginProbe(connection);
  }

  async listen(onChange: () => void): Promise<void> {
    const { client } = this.connection;
    client.on('notification', ({ payload }) => {
      if (payload !== this.id) onChange();
    });
    // A slow disk must not stop heartbeats. The commit of a claim flushes the entry that precedes it.
    await client.query(`SET synchronous_commit = off; LISTEN ${CHANNEL}`);
  }

  /** Returns null if the tables have lost a row, as they do while a dump is restored. */
  async beat(own: ProcessEntry): Promise<Beat | null> {
    this.isLoading = own.state === 'loading';
    if (own.id !== this.id) await this.takeKey(own.id);
    const isStandby = own.state === 'standby';
    if (isStandby) void this.probe.runIfDue();
    const entry = JSON.stringify({ ...own, connectProblem: isStandby ? this.probe.problem : null });
    if (entry !== this.published) await this.query({ text: PUBLISH, values: [own.id, this.key, entry] });
    this.published = entry;
    const values = [this.key, this.count, (this.count = (this.count + 1) % KEY_RANGE)];
    const [view] = await this.query<Beat>({ name: 'latchkey-beat-1', text: BEAT, values });
    return view?.processes.some(({ id, heartbeat }) => id === own.id && heartbeat !== null) === true ? view : null;
  }

  async forget(ids: readonly string[]): Promise<void> {
    await this.query({ text: FORGET, values: [ids] });
  }

  private async takeKey(id: string): Promise<void> {
    if (this.id !== null)
      await this.query({ text: 'SELECT pg_advisory_unlock_shared($1, $2)', values: [this.key, this.count] });
    this.id = id;
    this.key = randomInt(KEY_RANGE);
    await this.query({ text: 'SELECT pg_advisory_lock_shared($1, $2)', values: [this.key, this.count] });
  }

  private async query<Row extends QueryResultRow>(query: QueryConfig): Promise<Row[]> {
    const startedAtMs = performance.now();
    const { rows } = await this.connection.client.query<Row>(
      withTimeout(query, this.isLoading ? ANSWER_TIMEOUT_MS : this.timeoutMs),
    );
    const durationMs = performance.now() - startedAtMs;
    this.timeoutMs = Math.min(ANSWER_TIMEOUT_MS, Math.max(MIN_TIMEOUT_MS, Math.ceil(TIMEOUT_FACTOR * durationMs)));
    return rows;
  }
}
