import type { RolloutStatus } from '@latchkey/sdk';
import type { Output } from '../output/output.js';
import { statusLine, type StatusLine } from '../output/progress.js';
import { passedText, phaseText } from './rollout-text.js';

const REDRAW_MS = 250;
/** In a log. CI systems end a job that prints nothing for long. */
const REPEAT_MS = 30_000;

/**
 * The progress of a running roll-out on stderr. A log gets a line for each phase, and repeats it. A terminal has one line that is kept up
 * to date, and keeps a line for each stage that has passed.
 */
export class RolloutView {
  readonly #timer: NodeJS.Timeout;
  #present: { readonly status: RolloutStatus; readonly readAtMs: number } | null = null;

  constructor(
    private readonly output: Pick<Output, 'note'>,
    private readonly line: StatusLine | null = statusLine(),
  ) {
    this.#timer = setInterval(() => this.#draw(), line === null ? REPEAT_MS : REDRAW_MS);
  }

  show(status: RolloutStatus): void {
    const previous = this.#present?.status ?? null;
    const isNewPhase = previous === null || phaseOf(previous) !== phaseOf(status);
    if (this.line !== null && previous !== null && previous.stage < status.stage) this.note(passedText(previous));
    this.#present = { status, readAtMs: performance.now() };
    if (!isNewPhase && this.line === null) return;
    this.#timer.refresh();
    this.#draw();
  }

  /** A line that stays. */
  note(text: string): void {
    this.line?.erase();
    this.output.note(text);
  }

  close(): void {
    clearInterval(this.#timer);
    this.line?.erase();
  }

  #draw(): void {
    if (this.#present === null) return;
    const text = phaseText(this.#present.status, performance.now() - this.#present.readAtMs);
    if (this.line === null) this.output.note(text);
    else this.line.show(text);
  }
}

const phaseOf = ({ phase, stage, phaseSinceMs }: RolloutStatus): string => `${phase} ${stage} ${phaseSinceMs}`;
