import { isDeepStrictEqual } from 'node:util';
import { LogStoreError, type Verdict } from '@latchkey/replica';
import { key, leaseId, revision, type LeaseId } from '@latchkey/state-machine';
import { ClusterIdentity } from '../../../../apps/sdk/src/connection/cluster-identity.js';
import { Random } from '../../world/random.js';
import { SimulatedDatabase, type Move } from './simulated-database.js';
import { StoryClock } from './story-clock.js';
import { WatchHost } from './watch-host.js';

/** Within the time that a roll call gives a process. */
const MAX_RECONNECT_MS = 1_500;
const CONTINUES: Verdict = { raisesTokens: false, endsLeases: false, renamesHistory: false };
const MOVES: readonly Move[] = ['run', 'server', 'tables'];
const COUNTER = key('counter');
const COUNT = {
  type: 'put',
  key: key(COUNTER),
  value: new Uint8Array(),
  leaseId: null,
  expectedModRevision: null,
  wantPrevious: false,
  keepValue: false,
  keepLease: false,
} as const;

/**
 * One seeded story of a database that is restarted, failed over, restored and cloned, under processes that are deployed,
 * cut off and killed. It throws at the first broken law of docs/reference/database-copies.md. It leaves out what that
 * page says cannot be noticed: every process is seen by the others, and a replaced server never returns. Nor
 * does a later history, once an undeclared copy of the files has brought back an earlier one.
 */
export class CopyStory {
  /** The kinds of event that have happened. */
  readonly reached: Set<string> = new Set();
  private readonly random: Random;
  private readonly clock = new StoryClock();
  private database = new SimulatedDatabase(this.clock);
  private active = new WatchHost(this.database, this.clock);
  private processes = [this.active];
  /** The process that reaches no database. */
  private cut: WatchHost | null = null;
  private readonly copies: SimulatedDatabase[] = [];
  private lastToken = 0;
  private lease: LeaseId | null = null;
  /** A client that has used one endpoint, and has followed every write with a watch. */
  private client = { identity: new ClusterIdentity(), revision: 1 };
  /** The value that each revision has written, on whichever copy. */
  private readonly written = new Map<number, number>();

  constructor(seed: number) {
    this.random = new Random(seed, 'copies');
  }

  async run(steps: number): Promise<void> {
    const { random } = this;
    await this.takeOver(this.active);
    this.lock();
    for (let step = 0; step < steps; step += 1) {
      if (random.chance(0.4)) this.copies.push(this.database.copy());
      for (let count = random.integer(0, 2); count > 0; count -= 1) this.lock();
      await this.beat(this.processes.filter(() => random.chance(0.3)));
      await random.pick([() => this.deploy(), () => this.move(), () => this.move(), () => this.clone()])();
    }
  }

  private async deploy(): Promise<void> {
    const { active: old, random } = this;
    const next = await this.start();
    if (this.processes.length > 2 || random.chance(0.5)) await this.end(old, random.chance(0.8));
    law(!(await this.takeOver(next)).raisesTokens, 'a restart of Latchkey raises the tokens');
  }

  /** Another server, or other tables, take the place of the database, and may take any process along. */
  private async move(): Promise<void> {
    const { random } = this;
    const move = random.pick(MOVES);
    const copies = this.copies.filter((copy) => historyOf(copy) <= historyOf(this.database));
    let older = random.chance(0.5) ? null : random.pick([null, ...copies.slice(-3)]);
    const wereAllRunning = this.database.view.processes.every(
      ({ state, heartbeat }) => state === 'stopping' || heartbeat !== null,
    );
    const standby = this.processes.find((each) => each !== this.active);
    if (standby !== undefined && random.chance(0.3)) {
      this.reached.add('a takeover that the active process does not see');
      if (random.chance(0.5)) older = this.database.copy();
      this.cut = this.active;
      await this.takeOver(standby);
      this.lock();
      this.cut = null;
    }
    const { database: before, lease } = this;
    const dead = this.processes.filter(() => random.chance(0.35));
    const isWatched = wereAllRunning && dead.length === 0;
    const hasLostActive = dead.includes(this.active);
    this.processes = this.processes.filter((each) => !dead.includes(each));
    const hasSurvivor = this.processes.length > 0;
    this.database = (older ?? before).copy(move);
    const hasLoss = !isDeepStrictEqual((older ?? before).sighting, before.sighting);
    for (const each of this.processes) each.database = this.database;
    if (!hasSurvivor || random.chance(0.3)) await this.start();
    // Only a roll call that needs every process has to wait for a late one.
    if (older === null && isWatched)
      for (const each of this.processes)
        this.clock.after(random.integer(0, MAX_RECONNECT_MS), () => this.beat([each, this.active]));
    else await this.beat(this.processes);
    const verdict = await this.takeOver(random.pick(this.processes), hasSurvivor);
    await this.clock.advance(MAX_RECONNECT_MS);
    const keptLock = lease !== null && this.active.writer.machine.lease(lease) !== null;
    this.reached.add(
      `${move}${hasLoss ? ', lossy' : ''}${hasSurvivor ? (hasLostActive ? ', under a standby' : '') : ', unseen'}`,
    );
    if (hasLoss && move !== 'run') law(verdict.endsLeases, 'leases survive a copy that has lost writes');
    if (hasLoss && !hasLostActive && hasSurvivor) law(verdict.renamesHistory, 'a known loss keeps the history id');
    if (older === null && (isWatched || move === 'run')) law(keptLock, 'a lock ends although nothing was lost');
    if (older === null && isWatched && move === 'run')
      law(!verdict.raisesTokens, 'a watched restart raises the tokens');
    if (older === null && hasSurvivor) law(!verdict.renamesHistory, 'released clients cannot follow a whole copy');
    this.resumeWatch(older === null && !verdict.endsLeases);
    this.lock();
  }

  private async clone(): Promise<void> {
    const staging = new WatchHost(this.database.copy(this.random.pick(['server', 'tables'])), this.clock);
    await staging.takeOver();
    law(this.announce('staging', staging) !== null, 'a client takes a clone for its cluster');
  }

  private async start(): Promise<WatchHost> {
    const started = new WatchHost(this.database, this.clock);
    this.processes.unshift(started);
    await this.beat(this.processes);
    return started;
  }

  private async end(process: WatchHost, saysFarewell: boolean): Promise<void> {
    if (saysFarewell) await process.beat('stopping');
    this.database.sessions.delete(process.name);
    this.processes = this.processes.filter((each) => each !== process);
  }

  private async beat(processes: readonly WatchHost[]): Promise<void> {
    for (const each of processes) if (each !== this.cut) await each.beat();
  }

  /** @param mustFollow false if no process can tell the client that this is its cluster */
  private async takeOver(process: WatchHost, mustFollow = true): Promise<Verdict> {
    const { entries, sessions } = this.database;
    this.active = process;
    const found = (await this.reconnects(process)) ? null : await process.takeOver();
    if (this.random.chance(0.7)) for (const name of entries.keys()) if (!sessions.has(name)) entries.delete(name);
    await this.beat(this.processes);
    if (!mustFollow) this.client.identity = new ClusterIdentity();
    law(this.announce(`unused ${this.clock.tick()}`, process) === null, 'a client skips its own cluster');
    return found?.verdict ?? CONTINUES;
  }

  /** Whether the process may go on without a new claim. */
  private async reconnects(process: WatchHost): Promise<boolean> {
    try {
      await process.beat();
      await process.load();
      this.reached.add('an owner that goes on');
      return true;
    } catch (error) {
      if (error instanceof LogStoreError && error.code === 'fenced') return false;
      throw error;
    }
  }

  private announce(endpoint: string, { writer, watch }: WatchHost): string | null {
    return this.client.identity.admit(endpoint, writer.machine.historyId, watch.lineage ?? undefined);
  }

  private lock(): void {
    const { writer } = this.active;
    const value = this.clock.tick();
    const lease = (this.lease = leaseId(value.toString(16).padStart(16, '0')));
    writer.run({ type: 'leaseGrant', leaseId: lease, ttlMs: 10_000 });
    const enter = {
      type: 'queueEnter',
      space: 'locks',
      name: `${value}`,
      leaseId: lease,
      value: new Uint8Array(0),
      wait: false,
    } as const;
    const token = writer.run(enter)?.grants[0]?.fencingToken ?? 0;
    law(token > this.lastToken, `token ${token} follows ${this.lastToken}`);
    this.lastToken = token;
    writer.run(COUNT);
    this.written.set((this.client.revision = writer.machine.revision), this.clock.wallTimeMs());
  }

  private resumeWatch(mustContinue: boolean): void {
    const { machine } = this.active.writer;
    const events = machine.eventsFrom(revision(this.client.revision + 1), Infinity);
    if ('code' in events) return law(!mustContinue, 'a watch ends although nothing was lost');
    law(
      machine.get(COUNTER)?.updatedAtMs === this.written.get(this.client.revision),
      'a watch continues across lost writes',
    );
  }
}

const historyOf = ({ origin }: SimulatedDatabase): number => origin?.firstRevision ?? 0;

function law(holds: boolean, otherwise: string): void {
  if (!holds) throw new Error(otherwise);
}
