import { MAX_LABELS, STALLED_LABEL, type InstanceInfo } from '@latchkey/contracts';
import type { StallPolicy } from '../ports/heartbeat.js';

const MIN_REPORTED_STALL_MS = 1_000;
const MAX_UNREPORTED_STALL_MS = 10_000;

type StallGuardParts = {
  readonly print: (line: string) => void;
  readonly register: (lease: string, instance: InstanceInfo) => void;
  readonly stopRenewals: (reason: string) => void;
};

/** Decides, in the heartbeat thread, what a blocked main thread means for one client. */
export class StallGuard {
  policy: StallPolicy | null = null;
  #stage: 'quiet' | 'reported' | 'stopped' = 'quiet';

  constructor(private readonly parts: StallGuardParts) {}

  /** The main thread has not run for `stalledMs`. */
  stalled(stalledMs: number, wallMs: number): void {
    if (this.policy === null || this.#stage === 'stopped') return;
    const { maxStallMs, sessionTtlMs } = this.policy;
    const blocked = `the main thread has been blocked for ${(stalledMs / 1_000).toFixed(1)} s`;
    const reportMs = Math.min(Math.max(sessionTtlMs, MIN_REPORTED_STALL_MS), MAX_UNREPORTED_STALL_MS);
    if (stalledMs < maxStallMs && (stalledMs < reportMs || this.#stage === 'reported')) return;
    if (this.#stage === 'quiet') this.#register(new Date(wallMs - stalledMs).toISOString());
    this.#stage = stalledMs < maxStallMs ? 'reported' : 'stopped';
    if (this.#stage === 'reported') {
      const until =
        maxStallMs === Infinity
          ? 'for as long as that lasts; set maxStallMs to let others take over'
          : `until maxStallMs (${maxStallMs}) has passed`;
      return this.parts.print(`${blocked}. This process keeps its locks and leaderships ${until}`);
    }
    this.parts.stopRenewals(`the main thread was blocked for longer than maxStallMs (${maxStallMs})`);
    this.parts.print(
      `${blocked}, which exceeds maxStallMs. Its session is no longer renewed, so others will take over`,
    );
  }

  resumed(): void {
    if (this.#stage === 'reported') this.#register(null);
    this.#stage = 'quiet';
  }

  /** Reports a stall, or its end, as a label of the instance, which needs no grant. */
  #register(since: string | null): void {
    const { session = null, instance = null } = this.policy ?? {};
    if (session === null || instance === null) return;
    const kept = Object.fromEntries(Object.entries(instance.labels).slice(0, MAX_LABELS - 1));
    this.parts.register(
      session,
      since === null ? instance : { ...instance, labels: { ...kept, [STALLED_LABEL]: since } },
    );
  }
}
