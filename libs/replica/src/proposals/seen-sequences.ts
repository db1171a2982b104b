import type { NodeId, Term } from '@latchkey/raft';
import { MAX_EARLIER_RUNS_PER_TERM, RUNS_TOLD_APART, SEEN_WINDOW_SEQUENCES } from '../limits.js';

const BITS_PER_WORD = 32;

/** The sequences of one origin that have arrived: the newest ones one by one, everything older as "seen". */
class SeenWindow {
  private readonly words = new Uint32Array(SEEN_WINDOW_SEQUENCES / BITS_PER_WORD);
  private highest = -1;

  /** Gives false for one that has arrived before, or is too old to tell. */
  add(sequence: number): boolean {
    if (sequence > this.highest) this.advanceTo(sequence);
    else if (sequence <= this.highest - SEEN_WINDOW_SEQUENCES) return false;
    const bit = sequence % SEEN_WINDOW_SEQUENCES;
    const wordIndex = Math.floor(bit / BITS_PER_WORD);
    const mask = 1 << (bit % BITS_PER_WORD);
    const word = this.words[wordIndex] ?? 0;
    if ((word & mask) !== 0) return false;
    this.words[wordIndex] = word | mask;
    return true;
  }

  private advanceTo(sequence: number): void {
    if (this.highest < 0 || sequence - this.highest >= SEEN_WINDOW_SEQUENCES) this.words.fill(0);
    else for (let cleared = this.highest + 1; cleared <= sequence; cleared += 1) this.clear(cleared);
    this.highest = sequence;
  }

  private clear(sequence: number): void {
    const bit = sequence % SEEN_WINDOW_SEQUENCES;
    const wordIndex = Math.floor(bit / BITS_PER_WORD);
    this.words[wordIndex] = (this.words[wordIndex] ?? 0) & ~(1 << (bit % BITS_PER_WORD));
  }
}

type Origin = { readonly from: NodeId; readonly incarnation: number; readonly sequence: number };
type Run = { readonly incarnation: number; readonly window: SeenWindow };

/**
 * Forwarded proposals that the latest leadership of this process has taken or refused. The network may repeat a message; a
 * proposal is judged once. It is enough to remember one term: an envelope names the term whose leader it is for.
 */
export class SeenSequences {
  private term: Term | 0 = 0;
  /** The latest ones of each node, oldest first. */
  private readonly runs = new Map<NodeId, Run[]>();
  /** Runs before those. They are over, so that whatever still comes of them is a repeat, or too late for who asked. */
  private readonly earlierRuns = new Set<number>();

  /** This process leads from here on. */
  begin(term: Term): void {
    this.term = term;
    this.runs.clear();
    this.earlierRuns.clear();
  }

  /**
   * `seen`: a repeat, or one that can not be told from a repeat, as when it is for a leadership before the latest one of this
   * process, or of a process before; it must be ignored. `noRoom`: it is none, as nothing of its run was ever taken.
   */
  add(term: number, { from, incarnation, sequence }: Origin): 'new' | 'seen' | 'noRoom' {
    if (term !== this.term) return 'seen';
    const run = this.runs.get(from)?.find((each) => each.incarnation === incarnation);
    if (run !== undefined) return run.window.add(sequence) ? 'new' : 'seen';
    if (this.earlierRuns.has(incarnation)) return 'seen';
    // Forgetting an old run to make room could let a repeat of it through.
    if (this.earlierRuns.size >= MAX_EARLIER_RUNS_PER_TERM) return 'noRoom';
    this.begun(from, incarnation).add(sequence);
    return 'new';
  }

  private begun(from: NodeId, incarnation: number): SeenWindow {
    const runs = this.runs.get(from) ?? [];
    this.runs.set(from, runs);
    if (runs.length === RUNS_TOLD_APART) this.earlierRuns.add(runs.shift()?.incarnation ?? incarnation);
    const window = new SeenWindow();
    runs.push({ incarnation, window });
    return window;
  }
}
