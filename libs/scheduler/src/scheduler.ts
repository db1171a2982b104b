import { Fifo } from './fifo.js';
import { atOnce, eachInSteps, WORK_PER_STEP, type Steps } from './steps/index.js';

/** The time per turn for work that starts at once, and for each lane of work that had to wait. */
export const SHARE_MS = 10;
/** No step starts once a turn has used this much. */
export const TURN_MS = 4 * SHARE_MS;
/** Node reads and writes sockets outside of any step, so large transfers are limited by size: for uploads, and per peer. */
export const SOCKET_BYTES_PER_TURN = 2 * 1024 * 1024;

/** An action that is expected to cost less does not wait behind long jobs. */
const BRIEF_MS = 1;
const WORK_PER_MS = 1_000;

export type TurnClock = {
  nowMs(): number;
  /** Runs `callback` after the current turn of the event loop. */
  defer(callback: () => void): void;
};

/** Requests and watches; applying the log; checkpoints, snapshots and scans. */
type Lane = 'clients' | 'apply' | 'background';

/** Does one step. Returns true if it was the last. */
type Job = () => boolean;

/**
 * Limits how long a node's work keeps consensus from running (decision 28). Work starts at once while the turn's first
 * share lasts, so a small request waits for nothing. The rest is queued, and each lane gets a share when the turn ends.
 */
export class Scheduler {
  private readonly brief = new Fifo<Job>();
  private readonly ordered = new Fifo<Job>();
  private readonly shared = { clients: new Fifo<Job>(), apply: new Fifo<Job>(), background: new Fifo<Job>() };
  /** The queues of each lane. Lanes, and the queues within one, take turns to be first, so that none can starve. */
  private readonly lanes = [
    [this.shared.apply],
    [this.brief, this.ordered, this.shared.clients],
    [this.shared.background],
  ];
  private readonly afterTurn: (() => void)[] = [];
  /** Not reset by an idle turn, which would need a callback in each. */
  private spentMs = 0;
  /** The value of `spentMs` at which the current share ends. */
  private shareEndMs = SHARE_MS;
  /** Up to when the running step has been counted; null between steps. */
  private countedToMs: number | null = null;
  private isScheduled = false;

  /** @param workPerStep lowered by the simulator, so that small jobs are interrupted too */
  constructor(
    private readonly clock: TurnClock,
    readonly workPerStep: number = WORK_PER_STEP,
  ) {}

  get isSpent(): boolean {
    return this.spentMs >= this.shareEndMs;
  }

  /** For a client's job that builds something large. Interrupted jobs finish one by one, so that few hold half a result. */
  run<Result>(steps: Steps<Result>): Result | Promise<Result> {
    return this.start(steps, this.ordered);
  }

  /** For a job that may be long and holds little. The interrupted jobs of a lane take turns. */
  share<Result>(steps: Steps<Result>, lane: Lane = 'clients'): Result | Promise<Result> {
    return this.start(steps, this.shared[lane]);
  }

  /** As `share`, but never starts at once. A loop that awaits this therefore lets the event loop turn. */
  later<Result>(steps: Steps<Result>, lane: Lane = 'background'): Promise<Result> {
    return this.resumeLater(steps, this.shared[lane]);
  }

  /** Calls `action` now or in a later turn. `costMs` estimates the promise callbacks that it sets off, which cannot be timed. */
  admit(costMs: number, action: () => void): void {
    const job = (): boolean => {
      this.charge(costMs);
      action();
      return true;
    };
    if (this.isSpent || this.brief.size > 0) this.enqueue(costMs < BRIEF_MS ? this.brief : this.ordered, job);
    else job();
  }

  /** Counts work that will happen later in this turn, such as a write to a socket. */
  charge(costMs: number): void {
    this.spentMs += costMs;
    if (this.isSpent) this.schedule();
  }

  /** Calls `action` after this turn, once the jobs that `run` holds by then have ended. */
  afterQueued(action: () => void): void {
    if (this.afterTurn.push(action) > 1) return;
    this.clock.defer(() => {
      const steps = eachInSteps(this.afterTurn.splice(0), (each) => this.callApart(each));
      if (this.ordered.size === 0) atOnce(steps);
      else void this.resumeLater(steps, this.ordered);
    });
  }

  /** Does a piece of work now, and counts its time. */
  timed<Result>(work: () => Result): Result {
    const isNested = this.countedToMs !== null;
    this.countedToMs ??= this.clock.nowMs();
    try {
      return work();
    } finally {
      this.countTime();
      if (!isNested) this.countedToMs = null;
    }
  }

  /** Brings `isSpent` up to date within a step. */
  countTime(): void {
    if (this.countedToMs === null) return;
    const nowMs = this.clock.nowMs();
    this.charge(nowMs - this.countedToMs);
    this.countedToMs = nowMs;
  }

  private start<Result>(steps: Steps<Result>, queue: Fifo<Job>): Result | Promise<Result> {
    while (!this.isSpent) {
      const step = this.step(steps);
      if (step.done === true) return step.value;
    }
    return this.resumeLater(steps, queue);
  }

  private resumeLater<Result>(steps: Steps<Result>, queue: Fifo<Job>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.enqueue(queue, () => {
        try {
          const step = this.step(steps);
          if (step.done === true) resolve(step.value);
          return step.done === true;
        } catch (error) {
          reject(error);
          return true;
        }
      });
    });
  }

  /** Does one step now. It costs at least the work that it reports, which ends a turn even where the clock stands still. */
  step<Result>(steps: Steps<Result>): IteratorResult<unknown, Result> {
    const startMs = this.spentMs;
    let work = 0;
    const last = this.timed(() => {
      for (;;) {
        const next = steps.next();
        if (next.done === true || next.value === undefined) return next;
        work += next.value;
        if (work >= this.workPerStep) return next;
      }
    });
    this.charge(Math.max(0, startMs + work / WORK_PER_MS - this.spentMs));
    return last;
  }

  /** Throws the action's error in a callback of its own, where it cannot end the caller's loop. */
  private callApart(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.clock.defer(() => {
        throw error;
      });
    }
  }

  private enqueue(queue: Fifo<Job>, job: Job): void {
    queue.push(job);
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.clock.defer(() => this.endTurn());
  }

  /** An action's error is left uncaught. A host application may survive that, so the queued work must too. */
  private endTurn(): void {
    try {
      this.serveLanes();
    } finally {
      this.beginTurn();
    }
  }

  private serveLanes(): void {
    for (const queues of [...this.lanes]) {
      if (this.spentMs >= TURN_MS) break;
      this.shareEndMs = Math.min(this.spentMs + SHARE_MS, TURN_MS);
      for (const queue of queues) this.drain(queue);
      rotate(queues);
      rotate(this.lanes);
    }
  }

  private beginTurn(): void {
    this.isScheduled = false;
    this.shareEndMs = SHARE_MS;
    // After a full turn nothing starts at once, so that timers and peers come first.
    this.spentMs = this.spentMs < TURN_MS ? 0 : SHARE_MS;
    if (this.isSpent || this.lanes.flat().some(({ size }) => size > 0)) this.schedule();
  }

  private drain(queue: Fifo<Job>): void {
    for (let job = queue.peek(); job !== undefined && !this.isSpent; job = queue.peek()) {
      // A job that throws is over.
      let isOver = true;
      try {
        isOver = this.timed(job);
      } finally {
        if (isOver) queue.shift();
      }
      if (!isOver && queue !== this.ordered && this.isSpent) {
        queue.shift();
        queue.push(job);
      }
    }
  }
}

const rotate = (items: unknown[]): void => void items.push(items.shift());

/** Continues at once if the result is at hand, so that a request that waits for nothing is answered in the same turn. */
export function andThen<Value, Result>(
  value: Value | Promise<Value>,
  use: (value: Value) => Result | Promise<Result>,
): Result | Promise<Result> {
  return value instanceof Promise ? value.then(use) : use(value);
}
