// On a session of the process's own, a heartbeat is a counter in the key of an advisory lock. Unlike a row, it leaves no
// dead tuples behind a long transaction, ends with its session, and is in no dump, replica or clone.
import { randomInt } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { LogStoreError, type ListedProcess, type ProcessEntry } from '@latchkey/replica';
import { escapeLiteral, type QueryConfig, type QueryResultRow } from 'pg';
import { codeOf } from '@latchkey/text';
import type { KeptSessions } from '../connection/pooler/kept-sessions.js';
import { unlessOvertaken } from '../connection/overtaking.js';
import { configure, isShared } from '../connection/pooler/session-setup.js';
import { startWait } from '../connection/link/slow-steps.js';
import { hasStartTime } from '../connection/statements/start-time.js';
import type { StoreConnection } from '../connection/store-connection.js';
import { IDENTITY_TABLE, PROCESS_TABLE, STORE_TABLE } from '../schema-names.js';
import { BeatReader, beatWith, type Beat, type BeatRow } from './beat-reader.js';
import { ADVANCE_COUNTER, RELEASE_COUNTER, takeCounter } from './heartbeat-counters.js';
import { LockBeacon } from './lock-beacon.js';
import { LoginProbe } from './login-probe.js';

const CHANNEL = 'latchkey_process';
const KEY_RANGE = 2 ** 31;
/** A link that drops bytes in silence must be replaced while leases last. A slow database is doubted later. */
const MIN_PATIENCE_MS = 2_000;
const PATIENCE_FACTOR = 4;
/** A wait that shows a pooler's queue, and for how long. Quick responses on a kept session do not show its end. */
const QUEUE = { minMs: 200, lastsMs: 15_000 };
const POOLED_SETTINGS = { synchronous_commit: 'off', default_transaction_read_only: 'off' };

/** Adds no row to emptied tables, where it would collide with the one that a restore is about to load. */
const publish = (id: string, key: string, entry: string): string => `
  WITH published AS (
    INSERT INTO ${PROCESS_TABLE} (id, heartbeat_key, entry) SELECT ${id}::uuid, ${key}::integer, ${entry}::jsonb
    WHERE EXISTS (SELECT FROM ${IDENTITY_TABLE} WHERE owner IS NULL) OR pg_relation_size('${STORE_TABLE}') > 0
    ON CONFLICT (id) DO UPDATE SET heartbeat_key = excluded.heartbeat_key, entry = excluded.entry)
  SELECT pg_notify('${CHANNEL}', ${id}::text)`;
const PUBLISH = publish('$1', '$2', '$3');

const BEAT = beatWith('CASE WHEN pg_try_advisory_lock_shared($2, $4) THEN pg_advisory_unlock_shared($2, $3) END');
const POOLED_BEAT = beatWith(ADVANCE_COUNTER);
const BEACON_BEAT = beatWith('NULL');
const NOT_PERMITTED = '42501';

const FORGET = `
  DELETE FROM ${PROCESS_TABLE} WHERE id = ANY ($1) AND id IS DISTINCT FROM (SELECT owner FROM ${IDENTITY_TABLE})`;

/** The connection that carries a process's heartbeat. Discard it after any error. */
export class RosterSession {
  private id: string | null = null;
  private key = 0;
  private count = 0;
  /** See `hasSignal`. */
  private signal = false;
  private onChange: () => void = () => undefined;
  private readonly reader = new BeatReader();
  private published = '';
  private patienceMs = MIN_PATIENCE_MS;
  private queuedAtMs = -Infinity;
  private lastResponse: Promise<unknown> | undefined;
  private beacon: LockBeacon | null = null;
  private isEnded = false;
  private readonly isPooled: boolean;
  /** A pooled process has none if its role may not keep one, or a copy would not void it. Its beacon then does the job. */
  private hasCounter: boolean;
  private readonly probe: LoginProbe;

  /** @param connectAgain opens another connection like this one */
  constructor(
    public connection: StoreConnection,
    private readonly connectAgain: (share?: StoreConnection['share']) => Promise<StoreConnection>,
  ) {
    this.isPooled = isShared(connection.client);
    this.hasCounter = this.isPooled && hasStartTime(connection.client);
    this.probe = new LoginProbe(connection);
  }

  get isQueued(): boolean {
    return this.isPooled && performance.now() - this.queuedAtMs < QUEUE.lastsMs;
  }

  /** Goes on with a new connection to the same server, because the present one may be in the queue already. Never rejects. */
  async join(sessions: KeptSessions): Promise<void> {
    const { share } = this.connection;
    const next = share && (await this.connectAgain(share).catch(() => undefined));
    if (next === undefined) return;
    await configure(next.client, POOLED_SETTINGS);
    if (this.isEnded) return next.end();
    const former = this.connection;
    this.connection = next;
    void sessions.add(next);
    await Promise.allSettled([this.lastResponse]);
    await former.end();
  }

  /** A pooled process gets no hints, and learns of a change with its next beat. */
  async listen(onChange: () => void): Promise<void> {
    const { client } = this.connection;
    this.onChange = onChange;
    // A slow disk must not stop heartbeats, and neither must a database that was made read-only because its disk is
    // full. The commit of a claim flushes the entry that precedes it.
    if (this.isPooled) return configure(client, POOLED_SETTINGS);
    client.on('notification', ({ payload }) => {
      if (payload !== this.id) onChange();
    });
    await client.query(`SET synchronous_commit = off; LISTEN ${CHANNEL}`);
  }

  /** Returns null if the tables have lost a row, as they do while a dump is restored. */
  async beat(own: ProcessEntry, wantsLogins: boolean): Promise<Beat | null> {
    const isStandby = own.state === 'standby';
    const hadSignal = this.signal;
    this.signal = isStandby ? this.probe.isRecent : wantsLogins;
    const described = { ...own, connectProblem: isStandby ? this.probe.problem : null };
    if (own.id !== this.id && this.hasCounter) await this.takeCounter(own.id, this.entryOf(described));
    if (own.id !== this.id) await this.takeKey(own.id);
    if (this.hasOnlyBeacon) await this.showBeacon(true);
    const entry = this.entryOf(described);
    if (entry !== this.published) await this.query({ text: PUBLISH, values: [own.id, this.key, entry] });
    this.published = entry;
    const view = await (this.hasCounter ? this.advanceCounter() : this.advanceLock());
    if (this.signal && !hadSignal && !isStandby && !this.isPooled)
      await this.query({ text: 'SELECT pg_notify($1, $2)', values: [CHANNEL, own.id] });
    if (isStandby && this.probe.isDue(view?.isLoginWanted === true)) void this.probe.run().then(this.onChange);
    return view?.processes.some(({ id, heartbeat }) => id === own.id && heartbeat !== null) === true ? view : null;
  }

  async forget(ids: readonly string[]): Promise<void> {
    await this.query({ text: FORGET, values: [ids] });
  }

  /** Ends the heartbeat. Never rejects. */
  async end(): Promise<void> {
    this.isEnded = true;
    const release = this.hasCounter ? { text: RELEASE_COUNTER, values: [this.key] } : undefined;
    await Promise.all([this.beacon?.close(), this.connection.end(release)]);
  }

  destroy(): void {
    this.isEnded = true;
    this.beacon?.connection.destroy();
    this.connection.destroy();
  }

  private get hasOnlyBeacon(): boolean {
    return this.isPooled && !this.hasCounter;
  }

  /** Without `isPooled`, an entry asks the others for beacons. Its role may be unable to read their counters. */
  private entryOf(own: ProcessEntry & Pick<ListedProcess, 'connectProblem'>): string {
    return JSON.stringify(this.hasOnlyBeacon ? own : { ...own, isPooled: this.isPooled });
  }

  private async takeKey(id: string): Promise<void> {
    if (this.id !== null && !this.isPooled)
      await this.query({ text: 'SELECT pg_advisory_unlock_shared($1, $2)', values: [this.key, this.count] });
    this.id = id;
    this.key = randomInt(KEY_RANGE);
    if (!this.isPooled)
      await this.query({ text: 'SELECT pg_advisory_lock_shared($1, $2)', values: [this.key, this.count] });
  }

  private async advanceLock(): Promise<Beat | undefined> {
    if (this.isPooled) return this.read({ text: BEACON_BEAT });
    return this.read({ name: 'latchkey-beat-2', text: BEAT }, this.key, this.count, this.nextCount());
  }

  private nextCount(): number {
    return (this.count = (this.count - (this.count % 2) + 2 + Number(this.signal)) % KEY_RANGE);
  }

  private async read(statement: QueryConfig, ...values: readonly number[]): Promise<Beat | undefined> {
    const [row] = await this.query<BeatRow>({ ...statement, values: [this.reader.digests, ...values] });
    return row && this.reader.read(row);
  }

  /** The key follows from the id, so that the heartbeat has no gap while the process reconnects. */
  private async takeCounter(id: string, entry: string): Promise<void> {
    this.key = crc32(id) % KEY_RANGE;
    try {
      await this.query({
        text: takeCounter(this.key, publish(escapeLiteral(id), `${this.key}`, escapeLiteral(entry))),
      });
      this.id = id;
      this.published = entry;
    } catch (error) {
      if (codeOf(error) !== NOT_PERMITTED) throw error;
      this.hasCounter = false;
    }
  }

  private async advanceCounter(): Promise<Beat | undefined> {
    const view = await this.read({ text: POOLED_BEAT }, this.key, Number(this.signal));
    if (view === undefined) return view;
    const isListed = view.hasAdvanced && view.processes.some(({ id }) => id === this.id);
    if (!isListed && view.processes.length > 0) {
      const summary = 'the heartbeat of this process has lapsed';
      throw new LogStoreError('unavailable', `${summary}, so it joins the others again`, { summary });
    }
    await this.showBeacon(view.needsBeacon);
    return view;
  }

  private async showBeacon(isNeeded: boolean): Promise<void> {
    if (isNeeded) this.beacon ??= new LockBeacon(await this.connectAgain());
    const { beacon } = this;
    if (beacon === null) return;
    if (isNeeded && !this.isEnded)
      return void (await this.query({ text: beacon.next(this.key, this.nextCount()) }, beacon.connection));
    this.beacon = null;
    void beacon.close();
  }

  private async query<Row extends QueryResultRow>(query: QueryConfig, connection = this.connection): Promise<Row[]> {
    const startedAtMs = performance.now();
    const waitedMs = startWait();
    const response = (this.lastResponse = connection.client.query<Row>(query));
    const { rows } = await unlessOvertaken(response, connection, this.patienceMs, this.connectAgain);
    const durationMs = performance.now() - startedAtMs;
    // Only the beacon's statements never wait for the pool, so they say nothing of its speed.
    if (connection !== this.connection) return rows;
    this.patienceMs = Math.max(MIN_PATIENCE_MS, PATIENCE_FACTOR * durationMs);
    if (waitedMs() - connection.link.loginMs >= QUEUE.minMs) this.queuedAtMs = performance.now();
    return rows;
  }
}
