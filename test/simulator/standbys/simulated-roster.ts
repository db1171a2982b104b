import { LogStoreError, type ProcessEntry, type Roster, type RosterView } from '@latchkey/replica';
import type { SimulatedProcess } from '../world/simulated-process.js';
import { drawIsPooled } from './pooling.js';
import type { Session } from './shared-database.js';
import { POLL_MS, type StandbyWorld } from './standby-world.js';

/** As in `RosterSession`, `unlessOvertaken` and `DatabaseLink`. */
const TIMEOUT_MS = { max: 20_000, connect: 10_000 };
const MIN_PATIENCE_MS = 2_000;
const PATIENCE_FACTOR = 4;
const LEAD_MS = 100;
const CONNECT_STATEMENTS = 3;
const LOST_HINT_CHANCE = 0.1;

/** The roster of one process, with the statements, sessions and timeouts of `PostgresRoster`. */
export class SimulatedRoster implements Roster {
  /** Until then, nothing passes between this process and the database. */
  cutUntilMs = 0;
  /** Makes the next view say that the owner has stopped, which causes a takeover for no reason. */
  isMisled = false;
  readonly isPooled: boolean;
  private session: Session | null = null;
  private published = '';
  private obsolete: readonly string[] = [];
  private patienceMs = MIN_PATIENCE_MS;
  private listener = (): void => undefined;

  constructor(
    private readonly context: StandbyWorld,
    private readonly process: SimulatedProcess,
  ) {
    this.isPooled = drawIsPooled(context.pooling, context.random);
  }

  async beat(own: ProcessEntry): Promise<RosterView> {
    const { database } = this.context;
    try {
      const session = (this.session ??= await this.connect());
      const { obsolete } = this;
      this.obsolete = [];
      if (obsolete.length > 0) await this.query(session, () => database.forget(obsolete));
      const entry = JSON.stringify(own);
      if (entry !== this.published) await this.query(session, () => database.publish(session, own));
      this.published = entry;
      const view = await this.query(session, () => database.beat(session));
      if (!view.processes.some(({ id }) => id === own.id)) throw new LogStoreError('unavailable', 'the row is gone');
      return this.isMisled ? this.misleading(view) : view;
    } catch (error) {
      this.disconnect();
      throw error;
    }
  }

  async claim(id: string, previousOwner: string | null): Promise<void> {
    const { database, random } = this.context;
    const { health } = database.disk;
    await this.handshake();
    const isUnknown = random.chance(health.unknownRate);
    if (!isUnknown || random.chance(0.5))
      await this.roundTrip(
        () => database.claim(id, previousOwner),
        TIMEOUT_MS.max,
        () => health.stalledUntilMs,
      );
    if (isUnknown) throw new LogStoreError('outcomeUnknown', 'the connection closed');
  }

  forget(ids: readonly string[]): void {
    this.obsolete = ids;
  }

  onChange(listener: () => void): void {
    this.listener = listener;
  }

  async close(): Promise<void> {
    const { session } = this;
    const { database } = this.context;
    const release = (): unknown =>
      session !== null && database.sessions.has(session) && database.releaseCounter(session);
    // The statement precedes the end of the connection.
    if (this.isPooled) this.travel(0, release);
    this.disconnect();
  }

  /** Behind a pooler, this leaves the heartbeat as it is. */
  disconnect(): void {
    const { session } = this;
    const { database } = this.context;
    this.session = null;
    if (session !== null) this.travel(database.oneWayMs(), () => database.sessions.delete(session));
  }

  private misleading(view: RosterView): RosterView {
    this.isMisled = false;
    return {
      ...view,
      processes: view.processes.map((each) => (each.id === view.owner ? { ...each, state: 'stopping' } : each)),
    };
  }

  private async connect(): Promise<Session> {
    const { database, random } = this.context;
    await this.handshake();
    const notify = (): void => {
      if (!random.chance(LOST_HINT_CHANCE)) this.travel(database.oneWayMs(), () => this.process.run(this.listener));
    };
    const session = { id: null, heartbeat: '', isPooled: this.isPooled, notify };
    database.sessions.add(session);
    [this.published, this.patienceMs] = ['', MIN_PATIENCE_MS];
    return session;
  }

  private async handshake(): Promise<void> {
    const { world, database } = this.context;
    for (let count = 0; count < CONNECT_STATEMENTS; count += 1) {
      const endMs = world.nowMs + database.loginStepMs;
      await this.roundTrip(
        () => null,
        TIMEOUT_MS.connect,
        () => endMs,
      );
    }
  }

  private async query<Result>(session: Session, run: () => Result): Promise<Result> {
    const { world, database } = this.context;
    const sentAtMs = world.nowMs;
    const response = await this.unlessOvertaken(
      this.roundTrip(() => database.sessions.has(session) && { result: run() }, TIMEOUT_MS.max),
    );
    if (response === false) throw new LogStoreError('unavailable', 'the session has ended');
    this.patienceMs = Math.max(MIN_PATIENCE_MS, PATIENCE_FACTOR * (world.nowMs - sentAtMs));
    return response.result;
  }

  private unlessOvertaken<Result>(response: Promise<Result>): Promise<Result> {
    const { world } = this.context;
    return new Promise((resolve, reject) => {
      const giveUp = (): void => reject(new LogStoreError('unavailable', 'the database does not answer'));
      const afterLead = (): unknown => this.process.setTimer(world.queue, world.nowMs + LEAD_MS, giveUp);
      const challenge = (): void => void this.handshake().then(afterLead, afterLead);
      const timer = this.process.setTimer(world.queue, world.nowMs + this.patienceMs, challenge);
      response.finally(() => timer.cancel()).then(resolve, reject);
    });
  }

  /** A statement that has timed out still runs. */
  private roundTrip<Result>(run: () => Result, timeoutMs: number, blockedUntilMs?: () => number): Promise<Result> {
    const { world, database } = this.context;
    const dueMs = world.nowMs + timeoutMs;
    return new Promise((resolve, reject) => {
      if (!this.process.portCalled()) return;
      const fail = (message: string): void => reject(new LogStoreError('unavailable', message));
      const timer = this.process.setTimer(world.queue, dueMs, () => fail('the database does not answer'));
      const execute = (): void => {
        const response = database.isDown ? null : { result: run() };
        const receive = (): void => {
          if (world.nowMs >= dueMs) return;
          timer.cancel();
          if (response === null) fail('the database is down');
          else resolve(response.result);
        };
        this.travel(database.oneWayMs(), () => this.process.run(receive));
      };
      this.travel(database.oneWayMs() + database.delayMs(), execute, blockedUntilMs);
    });
  }

  private travel(delayMs: number, arrive: () => void, blockedUntilMs = (): number => 0): void {
    const { world, database } = this.context;
    world.queue.schedule(world.nowMs + delayMs, () => {
      if (world.nowMs >= Math.max(this.cutUntilMs, database.stalledUntilMs, blockedUntilMs())) arrive();
      else this.travel(POLL_MS, arrive, blockedUntilMs);
    });
  }
}
