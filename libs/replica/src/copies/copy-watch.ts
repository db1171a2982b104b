import type { Clock } from '../ports/clock.js';
import type { CopyDatabase, CopySession, Origin, Sighting, StoreFacts } from '../ports/copy-database.js';
import { LogStoreError } from '../ports/log-store.js';
import type { RosterView } from '../ports/roster.js';
import type { RenewStore } from '../ports/store-origin.js';
import type { StoreWitness } from '../ports/store-witness.js';
import { together } from '../together.js';
import { hasChanged, isACopy, mayBeACopy } from './copy-errors.js';
import { RollCall, type RollCallResult } from './roll-call.js';
import { CHANGES, recordOrigin, settleOrigin } from './settle-origin.js';
import { changeOf, declareCopy, lineageOf, newStoreId, signOfEarlierCopy, signOfLoss } from './signs.js';
import { StoreMemory, type ConfirmedWrites } from './store-memory.js';
import { judgeStore, type Change, type Evidence } from './verdict.js';

export type CopyWatchOptions = {
  readonly database: CopyDatabase;
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly uuid: () => string;
  readonly witness: Pick<StoreWitness, 'read'>;
  readonly logger: { warn(message: string, details?: Readonly<Record<string, unknown>>): void };
  /** Shortens the wait for processes that do not report. */
  readonly maxRollCallMs?: number;
};

/** The steps of `prepare` that need the store's contents. */
export type StoreRepairs = {
  readonly renew: RenewStore;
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

const WITNESSES: Readonly<Record<Evidence['witnesses'], string>> = {
  all: 'all processes find nothing missing',
  sole: 'the only process finds nothing missing',
  some: 'a process did not confirm that nothing was lost',
  none: 'no process has seen it before',
};

/**
 * Gathers the evidence on whether the database of a process with standbys continues its history. It lives as long as the
 * process, and its roster and stores report to it. Its checks throw a `LogStoreError` `fenced` for a copy.
 * See docs/internals/decisions/0047-proof-of-continuity.md.
 */
export class CopyWatch {
  private readonly rollCall = new RollCall();
  private readonly memory: StoreMemory;
  private compared = { place: '', server: '', atMs: 0 };
  /** Where this process has last found the store fit to serve. */
  private approved: Origin | null = null;
  private isAdmitted = false;

  constructor(private readonly options: CopyWatchOptions) {
    this.memory = new StoreMemory(options.witness);
  }

  /** Names the cluster across its histories. Null until this process has served. */
  get lineage(): string | null {
    return this.approved && lineageOf(this.approved.storeId);
  }

  /** What the process's entry must publish. */
  get report(): RollCall['report'] {
    return this.rollCall.report;
  }

  /** Declares a copy if the database lacks what this process knows. Must precede a session's first heartbeat. */
  async testify(session: CopySession): Promise<void> {
    const place = await session.readPlace();
    if (place !== this.approved?.place) this.isAdmitted = false;
    const { text: server } = await session.readServer();
    const { facts, lack } = await this.memory.compare(session);
    if (facts !== null && lack !== null) {
      this.options.logger.warn('the database is an older copy, and needs a new history', { reason: lack });
      await declareCopy(session, facts);
    }
    if (place !== this.compared.place) this.compared = { place, server, atMs: this.options.clock.nowMs() };
    this.rollCall.compared(place);
  }

  /**
   * Takes what a heartbeat has read. A session can outlast a restore of the tables or, through a pooler, its server.
   * @throws LogStoreError unavailable if the process must testify again
   */
  saw(sighting: Sighting, view: RosterView): void {
    const { place, tables, origin } = sighting;
    if (place !== this.compared.place) throw hasChanged();
    this.memory.saw(sighting);
    if (origin === null) return this.rollCall.take(view, null, this.options.clock.nowMs());
    const owner = view.processes.find(({ id }) => id === view.owner);
    // An origin of Latchkey 0.6 has no place, but a process that serves here has accepted this one.
    const isServed = origin.place === null && owner?.state === 'active' && owner.heartbeat !== null;
    const isHome =
      (origin.place === place || isServed) && origin.tables === tables && origin.server === this.compared.server;
    this.rollCall.take(view, isHome ? origin.storeId : null, this.options.clock.nowMs());
  }

  /**
   * Makes the store that `owner` has claimed safe to serve. The origin is written last, so after a crash the next owner
   * starts over. @throws LogStoreError, and what `repairs` throws
   */
  prepare(owner: string, repairs: StoreRepairs): Promise<void> {
    return this.options.database.asOwner(owner, async (session) => {
      let [, , first] = await together([session.checkDurability(), assertWhole(session), this.inspect(session, owner)]);
      if (await this.wasWrittenInThisRun(first, repairs)) first = { ...first, change: 'none' };
      if (session.whyRunIsUnknown !== null && first.change === 'none' && first.facts.term > 0) {
        this.options.logger.warn(
          `${session.whyRunIsUnknown}, so tokens jump at each takeover; grant it to keep them small`,
        );
        first = { ...first, change: 'run' };
      }
      const { facts, here, verdict, reason, predecessor, mayBeRestart } = await this.judge(session, owner, first);
      if (!verdict.endsLeases) await repairs.keepsLeases?.(facts);
      const judged = { facts, here, verdict, reason, mayBeRestart };
      const nextStoreId = (): string => newStoreId(predecessor, this.options.uuid());
      this.approved = await settleOrigin(session, judged, { renew: (copy) => repairs.renew(copy), nextStoreId });
    });
  }

  /**
   * Lets a store that has found all its writes load from this server. After a restart or a failover, that takes a roll call.
   * @param checks the store's own, which share the round trip. Nothing is judged or written unless they pass
   */
  async admit(
    session: CopySession,
    owner: string,
    confirmed: ConfirmedWrites,
    checks: Promise<unknown>,
  ): Promise<void> {
    const [, first] = await together([checks, this.inspect(session, owner)]);
    if (first.loss !== null) throw isACopy(first.loss);
    this.memory.follow(confirmed);
    const { facts, here, verdict, reason, mayBeRestart } = await this.judge(session, owner, first);
    if (verdict.raisesTokens) throw mayBeRestart ? mayBeACopy(reason) : isACopy(reason);
    if (first.change !== 'none') {
      this.approved = await recordOrigin(session, facts, here);
      const event = first.change === 'run' ? 'restarted' : 'failed over';
      this.options.logger.warn(`the database has ${event}, and has all that any process knows of`, {
        server: here.server,
      });
    }
    this.isAdmitted = true;
  }

  /** Throws `unavailable` once the database has changed, which a connection through a pooler can outlast. */
  assertAdmitted(): void {
    if (!this.isAdmitted) throw hasChanged();
  }

  /** A restore can replace the tables under an open session. */
  async assertSameTables(session: CopySession): Promise<void> {
    await together([assertWhole(session), session.readFacts().then(originOf)]);
  }

  /** Whether a new connection has reached the original. */
  async isOriginal(session: CopySession): Promise<boolean> {
    return (await this.hasFingerprints(session)) && (await session.readPlace()) === this.approved?.place;
  }

  /** Whether damage that `owner` has found may be that of a restore in progress, or of a store since replaced. */
  mayBeReplaced(owner: string): Promise<boolean> {
    return this.options.database
      .asOwner(owner, async (session) => {
        await assertWhole(session);
        return (await session.readFacts())?.owner !== owner || !(await this.hasFingerprints(session));
      })
      .catch(() => true);
  }

  private async hasFingerprints(session: CopySession): Promise<boolean> {
    const { facts, lack } = await this.memory.compare(session);
    return lack === null && originOf(facts).server === (await session.readServer()).text;
  }

  /** @throws LogStoreError fenced, unless `owner` has the claim */
  private async inspect(session: CopySession, owner: string): Promise<Inspection> {
    const [server, { facts, lack }] = await together([session.readServer(), this.memory.compare(session)]);
    if (facts?.owner !== owner) throw new LogStoreError('fenced', 'another process has claimed the database');
    const { storeId, tables, place, origin } = facts;
    return {
      facts,
      here: { storeId, tables, place, server: server.text, firstRevision: origin?.firstRevision ?? 0 },
      loss: signOfLoss(facts) ?? lack ?? (origin === null ? signOfEarlierCopy(facts, server) : null),
      change: changeOf(facts, server.text, [this.approved?.place ?? null, this.rollCall.homePlace]),
    };
  }

  /**
   * Whether a store without a recorded place has served in this run of its server. It is asked once, when the store comes
   * from Latchkey 0.6 or from a node without standbys.
   */
  private async wasWrittenInThisRun({ facts, change, loss }: Inspection, repairs: StoreRepairs): Promise<boolean> {
    if (loss !== null || change !== 'run' || typeof facts.origin?.place === 'string') return false;
    const readAtMs = this.options.clock.nowMs();
    const ageMs = await repairs.msSinceLastWrite();
    return ageMs >= 0 && ageMs < facts.serverAgeMs + (this.options.clock.nowMs() - readAtMs);
  }

  /** Holds a roll call if the database has changed. */
  private async judge(session: CopySession, owner: string, first: Inspection) {
    const { change } = first;
    const isInOrder = change === 'none' && first.loss === null;
    const { witnesses, predecessor } = isInOrder
      ? { witnesses: 'none' as const, predecessor: null }
      : await this.callRoll(first);
    // A process declares a loss before it reports.
    const { facts, here, loss } = isInOrder ? first : await this.inspect(session, owner);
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

  private async callRoll({ facts, change, loss }: Inspection): Promise<RollCallResult> {
    const { clock, maxRollCallMs = Infinity } = this.options;
    const pause = (): Promise<void> => new Promise((resolve) => void clock.setTimer(ROLL_CALL_POLL_MS, resolve));
    const question = { place: facts.place, storeId: facts.origin?.storeId ?? '', change, isLossKnown: loss !== null };
    for (const endMs = clock.nowMs() + OWN_REPORT_MS; ; await pause()) {
      const result = this.rollCall.result(question);
      if (result === null && clock.nowMs() >= endMs) throw hasChanged();
      const patienceMs = Math.min(result?.patienceMs ?? 0, maxRollCallMs);
      if (result !== null && clock.nowMs() >= this.compared.atMs + patienceMs) return result;
    }
  }
}

async function assertWhole(session: CopySession): Promise<void> {
  if (!(await session.isWhole())) throw isACopy('its restore has not finished');
}

/** @throws LogStoreError fenced, unless the store has the tables and the id that `prepare` has approved */
function originOf(facts: StoreFacts | null): Origin {
  const sign = facts && signOfLoss(facts);
  const origin = facts?.origin ?? null;
  if (sign !== null || origin === null) throw isACopy(sign ?? 'it has lost the record of its origin');
  if (origin.tables !== facts?.tables) throw isACopy(CHANGES.tables);
  return origin;
}
