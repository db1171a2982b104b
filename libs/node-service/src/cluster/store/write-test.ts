import { LogStoreError, type Clock, type IdentityStore, type Replica } from '@latchkey/replica';

/** The least time between two tests, however often the node is asked. */
const MIN_INTERVAL_MS = 1_000;
const MAX_DURATION_MS = 5_000;
/** A test may log in, send several statements, and wait behind another call that does. Each can take as long as a write. */
const MAX_WRITES = 10;

type WriteTestParts = {
  readonly store: Pick<IdentityStore, 'testWrite'>;
  readonly replica: Pick<Replica<unknown>, 'status'>;
  readonly clock: Pick<Clock, 'nowMs'>;
};

/** Tests the store, because an idle node would otherwise look healthy until its next write. Runs only on request. */
export class WriteTest {
  private failure: string | null = null;
  private runningSinceMs: number | null = null;
  /** The start of the last test that has ended. */
  private testedAtMs: number | null = null;

  constructor(private readonly parts: WriteTestParts) {}

  /** How old the result is. Null before the first; undefined if the store has no test. */
  get ageMs(): number | null | undefined {
    if (this.parts.store.testWrite === undefined) return undefined;
    return this.testedAtMs === null ? null : Math.ceil(this.parts.clock.nowMs() - this.testedAtMs);
  }

  /** Starts a test in the background, unless one is running or has just run. */
  request({ isRoutine = false } = {}): void {
    const { store, replica, clock } = this.parts;
    const nowMs = clock.nowMs();
    if (store.testWrite === undefined || this.runningSinceMs !== null) return;
    if (nowMs - (this.testedAtMs ?? -Infinity) < MIN_INTERVAL_MS) return;
    if (!['running', 'admitting'].includes(replica.status().phase)) return;
    // A routine test does less, so it must not clear a failure.
    void this.run(nowMs, isRoutine && this.failure === null);
  }

  problems(): string[] {
    // A failure is retested until it is gone, so that it does not outlast the repair.
    if (this.failure !== null) this.request();
    if (this.failure !== null) return [`a test write to its store failed: ${this.failure}`];
    const { clock, replica } = this.parts;
    const runningMs = clock.nowMs() - (this.runningSinceMs ?? Infinity);
    const hangs = runningMs >= MAX_DURATION_MS && runningMs >= MAX_WRITES * replica.status().writeDelayMs;
    return hangs ? [`a test write to its store has not finished within ${MAX_DURATION_MS / 1_000} s`] : [];
  }

  private async run(startMs: number, isRoutine: boolean): Promise<void> {
    this.runningSinceMs = startMs;
    try {
      await this.parts.store.testWrite?.({ isRoutine });
      this.failure = null;
    } catch (error) {
      // Whatever a store throws, a diagnosis must not stop the node.
      this.failure = error instanceof LogStoreError ? error.summary : 'the store cannot be used';
    }
    this.runningSinceMs = null;
    this.testedAtMs = startMs;
  }
}
