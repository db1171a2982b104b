import type { FailureRecord, ProbationRecord } from '@latchkey/contracts';
import type { ClientCore } from '../client-core.js';
import { childController } from '../waiting/races.js';
import { LONG_CALL_MS, SLOWEST_FAILURE_MS } from './failure-streak.js';
import type { PartitionRunner } from './partition-runner.js';

const FIRST_WAIT_MS = 60_000;
const MAX_PROBATION_WAIT_MS = 300_000;
const MAX_REPORT_WAIT_MS = 2_000;
const CHECK_EVERY_MS = 5_000;
/** A call that neither saves nor returns must outlast the failed ones by this factor, because time-outs vary. */
const PROOF_FACTOR = 3;

/**
 * Keeps healthy partitions away from a member on which others began to fail. Only a handler can show that the member has
 * been repaired, so it asks for a single partition after a wait, which doubles with each trial that fails.
 */
export class Probation {
  record: ProbationRecord | null = null;
  #waitMs = 0;
  /** The longest failed call of this probation. */
  #slowestMs = 0;
  #known: Promise<unknown> = Promise.resolve();
  #onKnown: () => void = () => undefined;
  #term: AbortController | null = null;

  constructor(
    private readonly core: ClientCore,
    private readonly runners: ReadonlyMap<string, PartitionRunner>,
    private readonly changed: () => void,
    private readonly workingAfterMs: number | null,
  ) {}

  /**
   * Resolves when the coordinator can know, so that it does not replace a partition that is passed on with a healthy one.
   * @param life aborts when the member has left
   */
  begin({ error, ranMs }: FailureRecord, life: AbortSignal): Promise<unknown> {
    this.#slowestMs = Math.max(ranMs, this.record === null ? 0 : this.#slowestMs);
    if (this.record?.limit === 0) return this.#known;
    this.#term?.abort();
    this.#term = childController(life);
    this.#waitMs = Math.min(MAX_PROBATION_WAIT_MS, Math.max(FIRST_WAIT_MS, 2 * this.#waitMs));
    void this.#serve(error, this.#term.signal);
    const known = new Promise<void>((resolve) => (this.#onKnown = resolve));
    return (this.#known = this.core.sleeps.outlasts(known, MAX_REPORT_WAIT_MS));
  }

  /** The member's key has this record. */
  stored(record: ProbationRecord | null | undefined): void {
    if (record?.limit === 0) this.#onKnown();
  }

  async #serve(error: string, signal: AbortSignal): Promise<void> {
    const sleep = (ms: number): Promise<boolean> => this.core.sleeps.sleep(ms, signal);
    this.#set({ limit: 0, error });
    if (!(await sleep(this.#waitMs))) return;
    this.#set({ limit: this.#healthy.length + 1, error });
    if (!(await sleep(LONG_CALL_MS))) return;
    while (!this.#works()) if (!(await sleep(CHECK_EVERY_MS))) return;
    this.#set(null);
    if (await sleep(MAX_PROBATION_WAIT_MS)) this.#waitMs = 0;
  }

  /** A partition that arrived with failures says nothing about this member. */
  get #healthy(): readonly PartitionRunner[] {
    return [...this.runners.values()].filter(({ streak }) => streak.failedOn.length === 0);
  }

  #works(): boolean {
    const nowMs = this.core.platform.clock.nowMs();
    const proofMs = Math.min(
      this.workingAfterMs ?? SLOWEST_FAILURE_MS,
      Math.max(LONG_CALL_MS, PROOF_FACTOR * this.#slowestMs),
    );
    return this.#healthy.some(
      ({ state, calledAtMs, hasProgressed }) =>
        state === 'running' && nowMs - calledAtMs > Math.min(proofMs, hasProgressed ? LONG_CALL_MS : Infinity),
    );
  }

  #set(record: ProbationRecord | null): void {
    this.record = record;
    this.changed();
  }
}
