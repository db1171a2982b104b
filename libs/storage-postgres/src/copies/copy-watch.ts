import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import type { ListedProcess, StoreWitness } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { shownAddress } from '../connection/database-address.js';
import { LockWatch } from '../connection/lock-watch.js';
import { storeFailure } from '../connection/postgres-failure.js';
import { checkServer } from '../connection/server-check.js';
import { sessionName } from '../connection/session-names.js';
import { openWithSpares } from '../connection/spare-connections.js';
import type { StoreConnection } from '../connection/store-connection.js';
import { claimedByAnother } from '../identity/identity-record.js';
import { eraseLoss } from '../identity/identity-writer.js';
import { CHECKPOINT_TABLE, GENERATION_SEQUENCE, PAGE_TABLE, ROW_TABLE } from '../schema-names.js';
import { isACopy, type CopyChecks } from './copy-checks.js';
import { readServerFingerprint } from './fingerprint.js';
import {
  declareCopy,
  declaredRevision,
  readFacts,
  signOfCopy,
  signOfEarlierCopy,
  writeOrigin,
  type Origin,
  type StoreFacts,
} from './origin.js';
import { restoreProgress } from './restore-progress.js';
import { RollCall } from './roll-call.js';
import { lackOfLog, lackOfSighting, type LogEnd, type Sighting } from './sighting.js';

export type CopyWatchOptions = {
  readonly url: string;
  readonly nodeId: string;
  readonly witness: Pick<StoreWitness, 'read'>;
  readonly logger: { warn(message: string, details?: Readonly<Record<string, unknown>>): void };
};

export type FoundCopy = {
  readonly reason: string;
  /** This process, the only one, knows that the copy has all its writes. */
  readonly keepsLeases: boolean;
  readonly databaseNowMs: number;
  readonly declaredRevision: number | null;
};

/** Rewrites the store's state with higher revisions. Returns its revision and its last log index. */
export type Renew = (copy: FoundCopy) => Promise<{ readonly revision: number; readonly lastIndex: number }>;

/** How long the active process waits for the others after a failover. */
const ROLL_CALL_MS = 5_000;
const ROLL_CALL_POLL_MS = 20;
const PROMOTED = 'its server was promoted, recovered or replaced';

/** A restore may leave the sequence behind the rows, and a snapshot needs a generation that no row has. */
const SKIP_USED_GENERATIONS = `
  SELECT setval('${GENERATION_SEQUENCE}', greatest(nextval('${GENERATION_SEQUENCE}'), generation,
    (SELECT max(generation) FROM ${ROW_TABLE}), (SELECT max(generation) FROM ${PAGE_TABLE})))
  FROM ${CHECKPOINT_TABLE}`;

const stateOn = (server: string, { storeId, term, lastIndex }: StoreFacts): string =>
  [server, storeId, term, lastIndex].join();

/**
 * Notices that the database of a process with standbys is a copy. It lives as long as the process, and its roster and
 * stores report to it. See docs/internals/decisions/0044-database-copies.md.
 */
export class CopyWatch implements CopyChecks {
  private readonly rollCall = new RollCall();
  private seen: Sighting = { origin: null, claim: null, end: null };
  private confirmed: { readonly logEnd: LogEnd | null } | null = null;
  private rosterServer = '';
  /** The state for which only this process vouches. */
  private vouchedAlone: string | null = null;

  constructor(private readonly options: CopyWatchOptions) {}

  /** Declares a copy if the database lacks what this process knows. Must precede a session's first heartbeat. */
  async testify(client: ClientBase): Promise<void> {
    this.rosterServer = (await readServerFingerprint(client)).text;
    const { facts, lack } = await this.compare(client);
    if (facts === null || lack === null) return;
    this.options.logger.warn('the database is an older copy, and needs a new history', { reason: lack });
    await declareCopy(client, facts);
  }

  /** Takes what a heartbeat has read. */
  saw(sighting: Sighting, processes: readonly ListedProcess[]): void {
    if (sighting.origin === null) return;
    this.seen = { ...sighting, end: sighting.end ?? this.seen.end };
    this.rollCall.take(processes, this.rosterServer, sighting.origin.server === this.rosterServer);
  }

  /**
   * Makes the store that `owner` has claimed safe to serve, with `renew` if it is a copy. The origin is written last,
   * so after a crash the next owner starts over. @throws LogStoreError, and what `renew` throws
   */
  prepare(owner: string, renew: Renew): Promise<void> {
    return this.connected(owner, async ({ client, runner }) => {
      await checkServer(client, this.options.url);
      await assertWhole(client);
      const server = await readServerFingerprint(client);
      const { facts, lack } = await this.compare(client);
      if (facts?.owner !== owner) throw claimedByAnother();
      const { storeId, tables, origin } = facts;
      const here: Origin = { storeId, tables, server: server.text, firstRevision: origin?.firstRevision ?? 0 };
      const sign = signOfCopy(facts) ?? lack ?? (origin === null ? signOfEarlierCopy(facts, server) : null);
      if (sign === null && origin === null) return writeOrigin(client, facts, here);
      if (sign === null && origin?.server === server.text) return;
      const keepsLeases = sign === null && this.vouchedAlone === stateOn(server.text, facts);
      const idMeanwhile = keepsLeases ? storeId : await declareCopy(client, facts);
      await client.query(SKIP_USED_GENERATIONS);
      const { revision, lastIndex } = await renew({
        reason: sign ?? PROMOTED,
        keepsLeases,
        databaseNowMs: facts.nowMs,
        declaredRevision: declaredRevision(facts),
      });
      if (facts.isMarkedLost) await eraseLoss(runner, owner);
      const renewed = keepsLeases ? here : { ...here, storeId: randomUUID(), firstRevision: revision };
      await writeOrigin(client, { owner, storeId: idMeanwhile, lastIndex }, renewed);
    });
  }

  async admit(client: ClientBase, owner: string, confirmed: { readonly logEnd: LogEnd | null }): Promise<void> {
    const { text: server } = await readServerFingerprint(client);
    const { facts, lack } = await this.compare(client);
    if (facts?.owner !== owner) throw claimedByAnother();
    const origin = originOf(facts);
    if (lack !== null) throw isACopy(lack);
    this.confirmed = confirmed;
    if (origin.server === server) return;
    const endMs = performance.now() + ROLL_CALL_MS;
    while (this.rollCall.resultFor(owner, server) === 'open' && performance.now() < endMs)
      await setTimeout(ROLL_CALL_POLL_MS);
    const result = this.rollCall.resultFor(owner, server);
    if (result === 'alone') this.vouchedAlone = stateOn(server, facts);
    if (result !== 'agreed')
      throw isACopy(
        `${PROMOTED}, and ${result === 'alone' ? 'no other process can' : 'a process did not'} confirm that nothing was lost`,
      );
    await writeOrigin(client, facts, { ...origin, server });
    this.options.logger.warn('the database has failed over, and has all that any process knows of', { server });
  }

  async assertSameTables(client: ClientBase): Promise<void> {
    await assertWhole(client);
    originOf(await readFacts(client));
  }

  async isOriginal(client: ClientBase): Promise<boolean> {
    const { facts, lack } = await this.compare(client);
    return lack === null && originOf(facts).server === (await readServerFingerprint(client)).text;
  }

  /** Whether damage that `owner` has found may be that of a restore in progress, or of a store since replaced. */
  mayBeReplaced(owner: string): Promise<boolean> {
    return this.connected(owner, async ({ client }) => {
      await assertWhole(client);
      return (await readFacts(client))?.owner !== owner || !(await this.isOriginal(client));
    }).catch(() => true);
  }

  /** Memory is read before the database, which can only have more by then. */
  private async compare(client: ClientBase): Promise<{ facts: StoreFacts | null; lack: string | null }> {
    const { seen } = this;
    const written = this.confirmed?.logEnd ?? null;
    const noted = this.options.witness.read();
    const facts = await readFacts(client);
    if (facts === null) return { facts, lack: null };
    const lack =
      (await lackOfSighting(client, facts, seen)) ??
      (await lackOfLog(client, facts, written)) ??
      (await lackOfLog(client, facts, noted && { ...noted, lastIndex: noted.keptIndex }));
    return { facts, lack };
  }

  private async connected<Result>(
    owner: string,
    work: (connection: StoreConnection) => Promise<Result>,
  ): Promise<Result> {
    const { url, nodeId } = this.options;
    try {
      const connection = await openWithSpares(url, sessionName(nodeId, 'claim'));
      const watch = new LockWatch(this.options, { owner: () => owner, delaysReload: () => false });
      return await watch.during(connection, () => work(connection)).finally(() => void connection.end());
    } catch (error) {
      throw storeFailure(error, { stage: 'reading', database: shownAddress(url) });
    }
  }
}

async function assertWhole(client: ClientBase): Promise<void> {
  if ((await restoreProgress(client)) !== 'whole') throw isACopy('its restore has not finished');
}

/** @throws LogStoreError fenced, unless the store is the one that `prepare` has approved */
function originOf(facts: StoreFacts | null): Origin {
  const sign = facts && signOfCopy(facts);
  const origin = facts?.origin ?? null;
  if (sign !== null || origin === null) throw isACopy(sign ?? 'it has lost the record of its origin');
  return origin;
}
