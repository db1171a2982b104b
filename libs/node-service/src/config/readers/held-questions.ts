import { MAX_WRITE_WAIT_MS } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import type { Candidate, LeaseId } from '@latchkey/state-machine';

/** `candidate` has names that start with their namespace. */
export type Question = {
  readonly id: number;
  readonly readerId: number;
  readonly candidate: Candidate;
  readonly asker: NodeId;
};

type Held = Question & { readonly heldAtMs: number; isShown: boolean; expiry: ReturnType<Clock['setTimer']> };

/**
 * The questions that wait for readers. A reader sees one at a time, and has the full time for it. If it saw them all, a
 * slow validator would answer each too late, and count as silent.
 */
export class HeldQuestions {
  private readonly bySession = new Map<LeaseId, Map<number, Held>>();

  /** @param onTurn a reader of the session is free for a question that has waited */
  constructor(
    private readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>,
    private readonly onTurn: (leaseId: LeaseId) => void,
  ) {}

  add(leaseId: LeaseId, question: Question): void {
    const held = { heldAtMs: this.clock.nowMs(), isShown: false, expiry: this.expiryOf(leaseId, question.id) };
    this.bySession.getOrInsertComputed(leaseId, () => new Map()).set(question.id, { ...question, ...held });
  }

  /** Gives the question that each reader of the session should work on. */
  show(leaseId: LeaseId): readonly Question[] {
    const byReader = Map.groupBy(this.bySession.get(leaseId)?.values() ?? [], ({ readerId }) => readerId);
    return [...byReader.values()].flatMap(
      (questions) => questions.find(({ isShown }) => isShown) ?? this.showNext(leaseId, questions),
    );
  }

  /** Returns the question, and those that wait for the same reader. */
  remove(leaseId: LeaseId, id: number): { readonly question: Question; readonly waiting: readonly Question[] } | null {
    const questions = this.bySession.get(leaseId);
    const question = questions?.get(id);
    if (questions === undefined || question === undefined) return null;
    question.expiry.cancel();
    questions.delete(id);
    if (questions.size === 0) this.bySession.delete(leaseId);
    const waiting = [...questions.values()].filter(({ readerId }) => readerId === question.readerId);
    if (question.isShown && waiting.length > 0) this.onTurn(leaseId);
    return { question, waiting };
  }

  /** Passes over those whose write will soon give up. In strict order, a busy reader would answer none in time. */
  private showNext(leaseId: LeaseId, waiting: readonly Held[]): readonly Held[] {
    const freshFromMs = this.clock.nowMs() - MAX_WRITE_WAIT_MS / 2;
    const next = waiting.find(({ heldAtMs }) => heldAtMs > freshFromMs) ?? waiting.at(-1);
    if (next === undefined) return [];
    next.isShown = true;
    next.expiry.cancel();
    next.expiry = this.expiryOf(leaseId, next.id);
    return [next];
  }

  private expiryOf(leaseId: LeaseId, id: number): Held['expiry'] {
    return this.clock.setTimer(MAX_WRITE_WAIT_MS, () => this.remove(leaseId, id));
  }
}
