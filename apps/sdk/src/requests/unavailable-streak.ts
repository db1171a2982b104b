import type { PipelineParts } from './pipeline-parts.js';

/** The client moves to another node if this one responds only with UNAVAILABLE for this long. */
export const UNAVAILABLE_FAILOVER_MS = 300;

/** Gives up on a node that goes on refusing requests as UNAVAILABLE. */
export class UnavailableStreak {
  #sinceMs: number | null = null;

  constructor(private readonly parts: Pick<PipelineParts, 'clock' | 'nodeUseless'>) {}

  end(): void {
    this.#sinceMs = null;
  }

  note(reason: string): void {
    const nowMs = this.parts.clock.nowMs();
    this.#sinceMs ??= nowMs;
    if (nowMs - this.#sinceMs < UNAVAILABLE_FAILOVER_MS) return;
    this.#sinceMs = null;
    // Deferred until this frame has been read to its end, because leaving the node resends every pending request.
    this.parts.clock.defer(() => this.parts.nodeUseless(reason));
  }
}
