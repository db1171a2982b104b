import { Fifo, type Scheduler, type Steps } from '@latchkey/scheduler';
import type { ApplyResult, RevisionEvents } from '@latchkey/state-machine';

type Pending = { readonly parts: Iterator<ApplyResult>; readonly proposedAtMs: number };

/** Passes the grants and events of large entries on in parts, over several turns. Later entries wait behind them. */
export class ResultParts {
  private readonly pending = new Fifo<Pending>();
  private isScheduled = false;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly tell: (part: ApplyResult, proposedAtMs: number) => void,
  ) {}

  get isEmpty(): boolean {
    return this.pending.size === 0;
  }

  /** The changes in one part: half of a step, because each change may also send a response to a waiting client. */
  private get partSize(): number {
    return Math.ceil(this.scheduler.workPerStep / 2);
  }

  isLarge(result: ApplyResult): boolean {
    return changeCount(result) > this.partSize;
  }

  add(result: ApplyResult, proposedAtMs: number): void {
    this.pending.push({
      parts: this.isLarge(result) ? partsOf(result, this.partSize) : [result].values(),
      proposedAtMs,
    });
    this.schedule();
  }

  clear(): void {
    this.pending.clear();
  }

  private schedule(): void {
    if (!this.isScheduled) void this.scheduler.later(this.tellAll(), 'apply');
    this.isScheduled = true;
  }

  private *tellAll(): Steps {
    try {
      for (let first = this.pending.peek(); first !== undefined; first = this.pending.peek()) {
        const part = first.parts.next();
        if (part.done === true) this.pending.shift();
        else {
          this.tell(part.value, first.proposedAtMs);
          yield 1 + 2 * changeCount(part.value);
        }
      }
    } finally {
      this.isScheduled = false;
      // A listener has thrown. All later grants and events would otherwise wait for ever.
      if (!this.isEmpty) this.schedule();
    }
  }
}

const changeCount = ({ grants, revisions }: ApplyResult): number =>
  revisions.reduce((count, { events }) => count + events.length, grants.length);

/** First the grants, with the entry's first revision but none of its events; then the events. The other fields are in every part. */
function* partsOf(result: ApplyResult, size: number): Generator<ApplyResult, void> {
  const slice = (written: RevisionEvents, from: number, to: number): RevisionEvents[] => [
    { ...written, events: written.events.slice(from, to) },
  ];
  const [first] = result.revisions;
  if (first === undefined) return;
  for (let from = 0; from < result.grants.length; from += size)
    yield { ...result, grants: result.grants.slice(from, from + size), revisions: slice(first, 0, 0) };
  for (const written of result.revisions) {
    for (let from = 0; from < written.events.length; from += size)
      yield { ...result, grants: [], revisions: slice(written, from, from + size) };
  }
}
