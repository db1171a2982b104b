import { setTimeout as pause } from 'node:timers/promises';

/** What happened since the last report of a process. */
export type Tallied = {
  /** By kind of work, how long each success took. Work that only arrives, such as an event, has 0. */
  readonly successesMs: Record<string, number[]>;
  /** By `<kind>: <error>`. */
  readonly failures: Record<string, number>;
  readonly violations: string[];
};

const empty = (): Tallied => ({ successesMs: {}, failures: {}, violations: [] });

/** Paces and counts work. A failure is counted and the work goes on, because the machine may be saturated. */
export class Tally {
  private tallied = empty();

  constructor(private readonly signal?: AbortSignal) {}

  succeeded(kind: string, tookMs = 0): void {
    (this.tallied.successesMs[kind] ??= []).push(tookMs);
  }

  failed(kind: string, error: unknown): void {
    const { code, name } = Object(error) as { readonly code?: string | number; readonly name?: string };
    const cause = `${kind}: ${code ?? name ?? 'failed'}`;
    this.tallied.failures[cause] = (this.tallied.failures[cause] ?? 0) + 1;
    console.error(`${new Date().toISOString()} ${kind}: ${String(error)}`);
  }

  /** For what must hold however slow the machine is. */
  check(holds: boolean, violation: string): void {
    if (!holds) this.tallied.violations.push(violation);
  }

  /** One round at a time, until the signal aborts. A late round is not made up for. */
  async repeat(kind: string, everyMs: number, work: (round: number) => Promise<unknown>): Promise<void> {
    const isOver = (): boolean => this.signal?.aborted === true;
    for (let round = 0; !isOver(); round += 1) {
      const startMs = performance.now();
      try {
        await work(round);
        this.succeeded(kind, performance.now() - startMs);
      } catch (error) {
        if (!isOver()) this.failed(kind, error);
      }
      await rest(startMs + everyMs - performance.now(), this.signal);
    }
  }

  add({ successesMs, failures, violations }: Tallied): void {
    for (const [kind, times] of Object.entries(successesMs)) for (const ms of times) this.succeeded(kind, ms);
    addCounts(this.tallied.failures, failures);
    this.tallied.violations.push(...violations);
  }

  get violations(): readonly string[] {
    return this.tallied.violations;
  }

  take(): Tallied {
    const { tallied } = this;
    this.tallied = empty();
    return tallied;
  }
}

export function addCounts(totals: Record<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
}

/** Ends early, without an error, when the signal aborts. */
export const rest = (ms: number, signal?: AbortSignal): Promise<void> =>
  pause(Math.max(0, ms), undefined, { signal }).catch(() => undefined);
