import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import {
  judgeStore,
  LogStoreError,
  RollCall,
  type Change,
  type Evidence,
  type RosterView,
  type StoreWitness,
  type Verdict,
} from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { shownAddress } from '../connection/database-address.js';
import { LockWatch } from '../connection/lock-watch.js';
import { storeFailure } from '../connection/postgres-failure.js';
import { checkDurability } from '../connection/server-check.js';
import { sessionName } from '../connection/session-names.js';
import { openWithSpares } from '../connection/spare-connections.js';
import { hasStartTime, NO_START_TIME } from '../connection/start-time.js';
import type { StoreConnection } from '../connection/store-connection.js';
import { claimedByAnother } from '../identity/identity-record.js';
import { eraseLoss } from '../identity/identity-writer.js';
import { CHECKPOINT_TABLE, GENERATION_SEQUENCE, PAGE_TABLE, ROW_TABLE } from '../schema-names.js';
import { isACopy, mayBeACopy, type CopyChecks } from './copy-checks.js';
import { readPlace, readServerFingerprint } from './fingerprint.js';
import {
  declareCopy,
  declaredRevision,
  lineageOf,
  newStoreId,
  readFacts,
  signOfEarlierCopy,
  signOfLoss,
  writeOrigin,
  type Origin,
  type StoreFacts,
} from './origin.js';
import { restoreProgress } from './restore-progress.js';
import { lackOfLog, lackOfSighting, type LogEnd, type Sighting } from './sighting.js';
import { together } from '../connection/statement-batch.js';
import { endReserve, passOn, takeReserved } from '../connection/takeover-connections.js';

export type CopyWatchOptions = {
  readonly url: string;
  readonly nodeId: string;
  readonly witness: Pick<StoreWitness, 'read'>;
  readonly logger: { warn(message: string, details?: Readonly<Record<string, unknown>>): void };
  /** Shortens the wait for processes that do not report. */
  readonly maxRollCallMs?: number;
};

export type FoundCopy = {
  readonly reason: string;
  readonly verdict: Verdict;
  /** Nothing tells the store from the original after a restart of its server. */
  readonly mayBeRestart: boolean;
  /** The highest cluster version that all running processes can follow. */
  readonly reachableVersion: number;
  readonly databaseNowMs: number;
  readonly declaredRevision: number | null;
};

/** The steps of `prepare` that need the store's contents. */
export type StoreRepairs = {
  /** Raises the store's revision. Returns that and its last log index. */
  renew(copy: FoundCopy): Promise<{ readonly revision: number; readonly lastIndex: number }>;
  /** By this machine's clock; infinite if the log does not tell. */
  msSinceLastWrite(): Promise<number>;
  /** Called as soon as the leases are known to continue, which is before `renew`. */
  keepsLeases?(store: Pick<StoreFacts, 'storeId' | 'place'>): Promise<void>;
};

type Inspection = {
  readonly facts: StoreFacts;
  /** The origin, if the store were found complete here. */
  readonly here: Origin;
  readonly loss: string | null;
  readonly change: Change;
};

const ROLL_CALL_POLL_MS = 20;
/** How long the node waits for the heartbeat of its own process to reach the database that it has reached. */
const OWN_REPORT_MS = 5_000;

const CHANGES: Readonly<Record<Change, string>> = {
  none: 'it has not changed',
  run: 'its server was restarted, or started on a copy of its files',
  server: 'its server was promoted, recovered or replaced',
  tables: 'its tables were restored or cloned',
};

const WITNESSES: Readonly<Record<Evidence['witnesses'], string>> = {
  all: 'all processes find nothing missing',
  sole: 'the only process finds nothing missing',
  some: 'a process did not confirm that nothing was lost',
  none: 'no process has seen it before',
};

/** A restore may leave the sequence behind the rows, and a snapshot needs a generation that no row has. */
const SKIP_USED_GENERATIONS = `
  SELECT setval('${GENERATION_SEQUENCE}', greatest(nextval('${GENERATION_SEQUENCE}'), generation,
    (SELECT max(generation) FROM ${ROW_TABLE}), (SELECT max(generation) FROM ${PAGE_TABLE})))
  FROM ${CHECKPOINT_TABLE}`;

/**
 * Gathers the evidence on whether the database of a process with standbys continues its history. It lives as long as the
 * process, and its roster and stores report to it. See docs/internals/decisions/0047-proof-of-continuity.md.
 */
export class CopyWatch implements CopyChecks {
  /** Names the cluster across its histories. Null until this process has served. */
  lineage: string | null = null;
  private readonly rollCall = new RollCall();
  private seen: Sighting | null = null;
  private confirmed: { readonly logEnd: LogEnd | null } | null = null;
  private compared = { place: '', server: '', atMs: 0 };
  private reachableVersion = 0;
  /** The last place at which this process has found the store fit to serve. */
  private approvedPlace: string | null = null;
  private isAdmitted = false;

  constructor(private readonly options: CopyWatchOptions) {}

  /** What the process's entry must publish. */
  get report(): RollCall['report'] {
    return this.rollCall.report;
  }

  /** Declares a copy if the database lacks what this process knows. Must precede a session's first heartbeat. */
  async testify(client: ClientBase): Promise<void> {
    const place = await readPlace(client);
    if (place !== this.approvedPlace) this.isAdmitted = false;
    const { text: server } = await readServerFingerprint(client);
    const { facts, lack } = await this.compare(client);
    if (facts !== null && lack !== null) {
      this.options.logger.warn('the database is an older copy, and needs a new history', { reason: lack });
      await declareCopy(client, facts);
    }
    if (place !== this.compared.place) this.compared = { place, server, atMs: performance.now() };
    this.rollCall.compared(place);
  }

  /**
   * Takes what a heartbeat has read. A session can outlast a restore of the tables or, through a pooler, its server.
   * @throws LogStoreError unavailable if the process must testify again
   */
  saw(sighting: Sighting, view: RosterView): void {
    const { place, tables, origin } = sighting;
    if (place !== this.compared.place) throw hasChanged();
    // A killed process stays listed, and must not cost the history. One that does return finds the store too new, and exits.
    const followers = view.processes.filter(({ state, heartbeat }) => state !== 'stopping' && heartbeat !== null);
    this.reachableVersion = Math.min(...followers.map(({ build }) => build.maxClusterVersion));
    if (origin === null) return this.rollCall.take(view, null, performance.now());
    this.seen = { ...sighting, end: sighting.end ?? this.seen?.end ?? null };
    const owner = view.processes.find(({ id }) => id === view.owner);
    // An origin of Latchkey 0.6 has no place, but a process that serves here has accepted this one.
    const isServed = origin.place === null && owner?.state === 'active' && owner.heartbeat !== null;
    const isHome =
      (origin.place === place || isServed) && origin.tables === tables && origin.server === this.compared.server;
    this.rollCall.take(view, isHome ? origin.storeId : null, performance.now());
  }

  /**
   * Makes the store that `owner` has claimed safe to serve. The origin is written last, so after a crash the next owner
   * starts over. @throws LogStoreError, and what `repairs` throws
   */
  prepare(owner: string, repairs: StoreRepairs): Promise<void> {
    return this.connected(owner, async ({ client, runner }) => {
      let [, , first] = await together([
        checkDurability(client, this.options.url),
        assertWhole(client),
        this.inspect(client, owner),
      ]);
      if (await wasWrittenInThisRun(first, repairs)) {
        this.approvedPlace = first.facts.place;
        first = { ...first, change: 'none' };
      }
      if (!hasStartTime(client) && first.change === 'none' && first.facts.term > 0) {
        this.options.logger.warn(`${NO_START_TIME}, so tokens jump at each takeover; grant it to keep them small`);
        first = { ...first, change: 'run' };
      }
      const { facts, here, verdict, reason, predecessor, mayBeRestart } = await this.judge(client, owner, first);
      if (!verdict.endsLeases) await repairs.keepsLeases?.(facts);
      if (!verdict.raisesTokens) return this.approve(client, facts, here);
      const idMeanwhile = verdict.endsLeases ? await declareCopy(client, facts) : facts.storeId;
      await client.query(SKIP_USED_GENERATIONS);
      const { revision, lastIndex } = await repairs.renew({
        reason,
        verdict,
        mayBeRestart,
        reachableVersion: this.reachableVersion,
        databaseNowMs: facts.nowMs,
        declaredRevision: declaredRevision(facts),
      });
      if (facts.isMarkedLost) await eraseLoss(runner, owner);
      const renewed = verdict.endsLeases
        ? { ...here, storeId: newStoreId(predecessor), firstRevision: revision }
        : here;
      await this.approve(client, { ...facts, storeId: idMeanwhile, lastIndex }, renewed);
    });
  }

  async admit(
    client: ClientBase,
    owner: string,
    confirmed: { readonly logEnd: LogEnd | null },
    checks: Promise<unknown>,
  ): Promise<void> {
    const [, first] = await together([checks, this.inspect(client, owner)]);
    if (first.loss !== null) throw isACopy(first.loss);
    this.confirmed = confirmed;
    const { facts, here, verdict, reason, mayBeRestart } = await this.judge(client, owner, first);
    if (verdict.raisesTokens) throw mayBeRestart ? mayBeACopy(reason) : isACopy(reason);
    if (first.change !== 'none') {
      await this.approve(client, facts, here);
      const event = first.change === 'run' ? 'restarted' : 'failed over';
      this.options.logger.warn(`the database has ${event}, and has all that any process knows of`, {
        server: here.server,
      });
    }
    this.isAdmitted = true;
  }

  assertAdmitted(): void {
    if (!this.isAdmitted) throw hasChanged();
  }

  async assertSameTables(client: ClientBase): Promise<void> {
    await together([assertWhole(client), readFacts(client).then(originOf)]);
  }

  async isOriginal(client: ClientBase): Promise<boolean> {
    return (await this.hasFingerprints(client)) && (await readPlace(client)) === this.approvedPlace;
  }

  /** Whether damage that `owner` has found may be that of a restore in progress, or of a store since replaced. */
  mayBeReplaced(owner: string): Promise<boolean> {
    return this.connected(owner, async ({ client }) => {
      await assertWhole(client);
      return (await readFacts(client))?.owner !== owner || !(await this.hasFingerprints(client));
    }).catch(() => true);
  }

  private async hasFingerprints(client: ClientBase): Promise<boolean> {
    const { facts, lack } = await this.compare(client);
    return lack === null && originOf(facts).server === (await readServerFingerprint(client)).text;
  }

  private async approve(client: ClientBase, facts: StoreFacts, origin: Origin): Promise<void> {
    if (facts.storeId !== origin.storeId || !isDeepStrictEqual(facts.origin, origin))
      await writeOrigin(client, facts, origin);
    this.approvedPlace = origin.place;
    this.lineage = lineageOf(origin.storeId);
  }

  /** @throws LogStoreError fenced, unless `owner` has the claim */
  private async inspect(client: ClientBase, owner: string): Promise<Inspection> {
    const [server, { facts, lack }] = await together([readServerFingerprint(client), this.compare(client)]);
    if (facts?.owner !== owner) throw claimedByAnother();
    const { storeId, tables, place, origin } = facts;
    return {
      facts,
      here: { storeId, tables, place, server: server.text, firstRevision: origin?.firstRevision ?? 0 },
      loss: signOfLoss(facts) ?? lack ?? (origin === null ? signOfEarlierCopy(facts, server) : null),
      change: this.changeOf(facts, server.text),
    };
  }

  private changeOf({ origin, tables, place, term }: StoreFacts, server: string): Change {
    if (origin !== null && origin.tables !== tables) return 'tables';
    if (origin !== null && origin.server !== server) return 'server';
    if (typeof origin?.place === 'string') return origin.place === place ? 'none' : 'run';
    const isNew = origin === null && term === 0;
    return isNew || place === this.approvedPlace || place === this.rollCall.homePlace ? 'none' : 'run';
  }

  /** Holds a roll call if the database has changed. */
  private async judge(client: ClientBase, owner: string, first: Inspection) {
    const { change } = first;
    const isInOrder = change === 'none' && first.loss === null;
    const { witnesses, predecessor } = isInOrder
      ? { witnesses: 'none' as const, predecessor: null }
      : await this.callRoll(first);
    // A process declares a loss before it reports.
    const { facts, here, loss } = isInOrder ? first : await this.inspect(client, owner);
    if (facts.place !== first.facts.place) throw hasChanged();
    return {
      facts,
      here,
      predecessor,
      verdict: judgeStore({ isLossKnown: loss !== null, change, witnesses }),
      reason: loss ?? `${CHANGES[change]}, and ${WITNESSES[witnesses]}`,
      mayBeRestart: loss === null && change === 'run',
    };
  }

  private async callRoll({ facts, change, loss }: Inspection): Promise<NonNullable<ReturnType<RollCall['result']>>> {
    const question = { place: facts.place, storeId: facts.origin?.storeId ?? '', change, isLossKnown: loss !== null };
    for (const endMs = performance.now() + OWN_REPORT_MS; ; await setTimeout(ROLL_CALL_POLL_MS)) {
      const result = this.rollCall.result(question);
      if (result === null && performance.now() >= endMs) throw hasChanged();
      const patienceMs = Math.min(result?.patienceMs ?? 0, this.options.maxRollCallMs ?? Infinity);
      if (result !== null && performance.now() >= this.compared.atMs + patienceMs) return result;
    }
  }

  /** Memory is read before the database, which can only have more by then. */
  private async compare(client: ClientBase): Promise<{ facts: StoreFacts | null; lack: string | null }> {
    const { seen } = this;
    const written = this.confirmed?.logEnd ?? null;
    const noted = this.options.witness.read();
    const reading = readFacts(client);
    const [facts, unseen] = await together([reading, seen && lackOfSighting(client, reading, seen)]);
    if (facts === null) return { facts, lack: null };
    const lack =
      unseen ??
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
      const connection = (await takeReserved(url, 'step')) ?? (await openWithSpares(url, sessionName(nodeId, 'claim')));
      const watch = new LockWatch(this.options, { owner: () => owner, delaysReload: () => false });
      const working = watch.during(connection, () => work(connection));
      void working.then(
        () => passOn(connection),
        () => Promise.all([connection.end(), endReserve(url)]),
      );
      return await working;
    } catch (error) {
      throw storeFailure(error, { stage: 'reading', database: shownAddress(url) });
    }
  }
}

async function assertWhole(client: ClientBase): Promise<void> {
  if ((await restoreProgress(client, true)) !== 'whole') throw isACopy('its restore has not finished');
}

/**
 * Whether a store without a recorded place has served in this run of its server. It is asked once, when the store comes
 * from Latchkey 0.6 or from a node without standbys.
 */
async function wasWrittenInThisRun({ facts, change, loss }: Inspection, repairs: StoreRepairs): Promise<boolean> {
  if (loss !== null || change !== 'run' || typeof facts.origin?.place === 'string') return false;
  const readAtMs = performance.now();
  const ageMs = await repairs.msSinceLastWrite();
  return ageMs >= 0 && ageMs < facts.serverAgeMs + (performance.now() - readAtMs);
}

function hasChanged(): LogStoreError {
  const summary = 'the database has restarted or changed';
  return new LogStoreError('unavailable', `${summary}, so this process checks it again`, { summary });
}

/** @throws LogStoreError fenced, unless the store has the tables and the id that `prepare` has approved */
function originOf(facts: StoreFacts | null): Origin {
  const sign = facts && signOfLoss(facts);
  const origin = facts?.origin ?? null;
  if (sign !== null || origin === null) throw isACopy(sign ?? 'it has lost the record of its origin');
  if (origin.tables !== facts?.tables) throw isACopy(CHANGES.tables);
  return origin;
}
