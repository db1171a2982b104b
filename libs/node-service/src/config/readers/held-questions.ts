import { MAX_WRITE_WAIT_MS } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import type { Candidate, LeaseId } from '@latchkey/state-machine';

/** `candidate` has names that start with their namespace. */
export type Question = { readonly id: number; readonly readerId: number; readonly candidate: Candidate };
type Asked = Question & { readonly asker: NodeId };

type Timer = ReturnType<Clock['setTimer']>;
type Held = Asked & { readonly heldAtMs: number; isShown: boolean; isBusy: boolean; expiry: Timer };
type Listeners = {
  /** The question's reader is at work on others, so the lack of an answer is no silence. */
  readonly onBusy: (question: Asked) => void;
  /** The question gets its full time again. */
  readonly onExtended: (question: Asked) => void;
  /** A reader of the session is free for a question that has waited. */
  readonly onTurn: (leaseId: LeaseId) => void;
};

/**
 * How long each state of a reader lasts. A `crowded` one has answered while other questions waited, and must now also
 * validate the write that it let pass. A `silent` one has missed a question for which it had the full time.
 */
const STATE_LASTS_MS = { crowded: MAX_WRITE_WAIT_MS, silent: 60_000 };
type State = keyof typeof STATE_LASTS_MS;
/** Leaves a write time to end within a client's default time-out. */
const MAX_EXTENDED_MS = 6_000;

/**
 * The questions that wait for readers. A reader sees one at a time, and has the full time for it. If it saw them all, a
 * slow validator would answer each too late, and count as silent.
 */
export class HeldQuestions {
  private readonly bySession = new Map<LeaseId, Map<number, Held>>();
  private readonly states = new Map<string, { readonly state: State; readonly expiry: Timer }>();

  constructor(
    private readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>,
    private readonly listeners: Listeners,
  ) {}

  add(leaseId: LeaseId, question: Asked): void {
    const expiry = this.expiryOf(leaseId, question.id);
    const held = { ...question, heldAtMs: this.clock.nowMs(), isShown: false, isBusy: false, expiry };
    this.bySession.getOrInsertComputed(leaseId, () => new Map()).set(question.id, held);
    if (this.stateOf(leaseId, held) === 'crowded') this.markBusy(held);
  }

  /** Gives the question that each reader of the session should work on. */
  show(leaseId: LeaseId): readonly Question[] {
    const byReader = Map.groupBy(this.bySession.get(leaseId)?.values() ?? [], ({ readerId }) => readerId);
    return [...byReader.values()].flatMap((questions) => {
      const shown = questions.find(({ isShown }) => isShown) ?? this.showNext(leaseId, questions);
      for (const each of questions) if (each !== shown && this.stateOf(leaseId, each) !== 'silent') this.markBusy(each);
      return shown ?? [];
    });
  }

  /** The session's validators are at work. They share a thread, so this holds for all its readers. */
  progressed(leaseId: LeaseId): void {
    for (const question of this.bySession.get(leaseId)?.values() ?? []) {
      if (this.clock.nowMs() + MAX_WRITE_WAIT_MS > question.heldAtMs + MAX_EXTENDED_MS) this.markBusy(question);
      else {
        this.renew(leaseId, question);
        this.listeners.onExtended(question);
      }
    }
  }

  /** Returns the question, unless it has expired. */
  answered(leaseId: LeaseId, id: number): Asked | undefined {
    const [question, ...waiting] = this.remove(leaseId, id);
    if (question === undefined) return undefined;
    for (const each of waiting) this.markBusy(each);
    if (waiting.length > 0) this.setState(leaseId, question, 'crowded');
    else if (this.stateOf(leaseId, question) === 'silent') this.setState(leaseId, question, null);
    return question;
  }

  /** Returns the question, followed by those that wait for the same reader. */
  remove(leaseId: LeaseId, id: number): readonly Held[] {
    const questions = this.bySession.get(leaseId);
    const question = questions?.get(id);
    if (questions === undefined || question === undefined) return [];
    question.expiry.cancel();
    questions.delete(id);
    if (questions.size === 0) this.bySession.delete(leaseId);
    const waiting = [...questions.values()].filter(({ readerId }) => readerId === question.readerId);
    if (question.isShown && waiting.length > 0) this.listeners.onTurn(leaseId);
    return [question, ...waiting];
  }

  /** Passes over those whose write will soon give up. In strict order, a busy reader would answer none in time. */
  private showNext(leaseId: LeaseId, waiting: readonly Held[]): Held | undefined {
    const freshFromMs = this.clock.nowMs() - MAX_WRITE_WAIT_MS / 2;
    const next = waiting.find(({ heldAtMs }) => heldAtMs > freshFromMs) ?? waiting.at(-1);
    if (next === undefined) return undefined;
    next.isShown = true;
    this.renew(leaseId, next);
    return next;
  }

  private renew(leaseId: LeaseId, question: Held): void {
    question.expiry.cancel();
    question.expiry = this.expiryOf(leaseId, question.id);
  }

  private markBusy(question: Held): void {
    if (!question.isBusy) this.listeners.onBusy(question);
    question.isBusy = true;
  }

  private expiryOf(leaseId: LeaseId, id: number): Timer {
    return this.clock.setTimer(MAX_WRITE_WAIT_MS, () => {
      const [question] = this.remove(leaseId, id);
      if (question?.isShown === true) this.setState(leaseId, question, 'silent');
    });
  }

  private stateOf(leaseId: LeaseId, { readerId }: Question): State | undefined {
    return this.states.get(`${readerId} ${leaseId}`)?.state;
  }

  private setState(leaseId: LeaseId, { readerId }: Question, state: State | null): void {
    const key = `${readerId} ${leaseId}`;
    this.states.get(key)?.expiry.cancel();
    if (state === null) this.states.delete(key);
    else
      this.states.set(key, {
        state,
        expiry: this.clock.setTimer(STATE_LASTS_MS[state], () => this.states.delete(key)),
      });
  }
}
