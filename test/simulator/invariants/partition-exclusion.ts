import type { Report } from './invariant.js';

/** One call of a partition's handler. */
export type HandlerCall = {
  readonly member: string;
  readonly name: string;
  readonly fencingToken: number;
  /** Why the handler may believe, at this moment, that the partition is its own. Null if it has no reason to. */
  readonly reliance: () => string | null;
};

/** Two handlers never rely on one partition at once, and one process never runs two for it. */
export class PartitionExclusion {
  readonly running: Set<HandlerCall> = new Set();
  private readonly forcedHolds = new Set<string>();

  constructor(private readonly report: Report) {}

  /** A holder learns of a forced release only afterwards, so fencing alone protects the partition. */
  forced(call: HandlerCall): void {
    this.forcedHolds.add(holdOf(call));
  }

  relianceOf(call: HandlerCall): string | null {
    return this.forcedHolds.has(holdOf(call)) ? null : call.reliance();
  }

  started(call: HandlerCall): void {
    for (const other of this.running) {
      if (other.name !== call.name) continue;
      const reason =
        other.member === call.member ? 'it has not returned' : this.relianceOf(call) && this.relianceOf(other);
      if (reason !== null)
        this.report(`${call.member} starts ${holdOf(call)} while ${other.member} runs ${holdOf(other)}: ${reason}`);
    }
    this.running.add(call);
  }

  ended(call: HandlerCall): void {
    this.running.delete(call);
  }
}

const holdOf = ({ name, fencingToken }: HandlerCall): string => `${name} with token ${fencingToken}`;
