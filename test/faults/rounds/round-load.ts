import { setTimeout as pause } from 'node:timers/promises';
import type { Latchkey } from '@latchkey/sdk';
import { connectSpread, Load } from '../../support/load.js';
import { Chapter } from './chapter.js';
import { recordedHold, recordedPut, recordedRead, type Caller } from './recorded-calls.js';
import type { Random } from '../../simulator/world/random.js';

const CLIENTS = 4;
/** Longer than any outage of a round: a call ends when the cluster is back, with an answer or as unknown. */
const REQUEST_TIMEOUT_MS = 60_000;
/** After each call of a worker. The checkers, not the nodes, set the limit: see `Chapter`. */
const PAUSE_MS = 5;
/**
 * As many operations in one chapter as a usual one has three times. Beyond them the load becomes light: where nodes take
 * minutes to come back, the checkers would get more than they can take.
 */
const FULL_SPEED_OPERATIONS = 30_000;
const LIGHT_PAUSE_MS = 200;
const READ_SHARE = 0.3;

/** Clients that write, write on conditions, read, and take locks, all the time but for the moments of quiet. */
export class RoundLoad extends Load {
  private chapterNow = new Chapter(0);
  private valueCount = 0;
  private acknowledgedPuts = 0;
  private acknowledgedAtMs = 0;
  private longestGap = 0;

  private constructor(
    clients: Latchkey[],
    private readonly random: Random,
  ) {
    super(clients);
    this.isPaused = true;
    const pauseMs = (): number => (this.chapter.operations.length < FULL_SPEED_OPERATIONS ? PAUSE_MS : LIGHT_PAUSE_MS);
    for (const [at, client] of clients.entries()) {
      this.repeat(() => this.putOrRead({ client, name: `client ${at} put` }), pauseMs);
      this.repeat(() => this.putConditionally({ client, name: `client ${at} conditional` }), pauseMs);
      this.repeat(() => this.hold({ client, name: `client ${at} lock` }), pauseMs);
    }
  }

  /** Paused at first. */
  static async connect(endpoints: readonly string[], random: Random): Promise<RoundLoad> {
    return new RoundLoad(await connectSpread(endpoints, CLIENTS, REQUEST_TIMEOUT_MS), random);
  }

  get chapter(): Chapter {
    return this.chapterNow;
  }

  /** Puts, since the beginning. */
  get acknowledged(): number {
    return this.acknowledgedPuts;
  }

  /** Since `measureGaps`, between two acknowledged puts of any clients. */
  get longestGapMs(): number {
    return this.longestGap;
  }

  measureGaps(): void {
    this.acknowledgedAtMs = performance.now();
    this.longestGap = 0;
  }

  /** Only while it is quiet. @returns the chapter that is complete now */
  beginChapter(): Chapter {
    const complete = this.chapterNow;
    this.chapterNow = new Chapter(complete.number + 1);
    return complete;
  }

  /** Waits for so many acknowledged puts that begin after this call. @throws when they do not come in time */
  async progress(puts: number, limitMs: number): Promise<void> {
    // Each worker may have one under way.
    const wanted = this.acknowledgedPuts + puts + 2 * CLIENTS;
    const deadlineMs = performance.now() + limitMs;
    while (this.acknowledgedPuts < wanted) {
      this.throwFailure();
      if (performance.now() > deadlineMs) throw new Error(`no ${puts} acknowledged writes within ${limitMs} ms`);
      await pause(PAUSE_MS);
    }
  }

  private async putOrRead(caller: Caller): Promise<void> {
    const key = this.random.pick(this.chapter.keys);
    if (this.random.next() < READ_SHARE) await recordedRead(caller, this.chapter, key);
    else await this.put(caller, key, null);
  }

  private async putConditionally(caller: Caller): Promise<void> {
    const key = this.random.pick(this.chapter.keys);
    const revision = await recordedRead(caller, this.chapter, key);
    if (revision !== null) await this.put(caller, key, revision);
  }

  private async put(caller: Caller, key: string, ifRevision: number | null): Promise<void> {
    this.valueCount += 1;
    const value = `${caller.name} #${this.valueCount}`;
    if (!(await recordedPut(caller, this.chapter, { key, value, ifRevision }))) return;
    const nowMs = performance.now();
    this.longestGap = Math.max(this.longestGap, nowMs - this.acknowledgedAtMs);
    this.acknowledgedAtMs = nowMs;
    this.acknowledgedPuts += 1;
  }

  /** Under the lock it does what a holder does: some other work on the cluster. */
  private async hold(caller: Caller): Promise<void> {
    const lock = this.random.pick(this.chapter.locks);
    await recordedHold(caller, this.chapter, {
      lock,
      work: () => recordedRead(caller, this.chapter, this.random.pick(this.chapter.keys)),
    });
  }
}
