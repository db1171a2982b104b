import { EventLine, mustTakeEffect } from './event-line.js';
import { invariant } from './invariant.js';
import type { SequentialModel, TimedOperation } from './sequential-model.js';
import { TakenSet } from './taken-set.js';

/** One operation of the object that is searched. */
export type SearchedOperation<Input, Output> = {
  readonly operation: TimedOperation<Input, Output>;
  /** The time by which the operation must have taken effect; Infinity if it need not take effect at all. */
  readonly endsAtMs: number;
};

export type SearchOutcome = {
  readonly verdict: 'linearizable' | 'violation' | 'unknown';
  /** The longest order that was found to be possible, as positions in the operations. */
  readonly longestOrder: readonly number[];
  readonly steps: number;
};

type Frame<State> = { readonly position: number; readonly stateBefore: State; readonly isForced: boolean };

/**
 * Searches for an order of one object's operations that agrees with real time and with the model. This is Wing and
 * Gong's search with Lowe's memoisation ("Testing for linearizability", 2017), as in Porcupine. Three optimisations
 * leave the verdict unchanged:
 * - An observation (a read-only operation) is taken as soon as it matches the state, since it affects no other.
 * - An unanswered operation is not taken where it would change nothing.
 * - Interchangeable unanswered operations are taken oldest first.
 */
export class LinearizationSearch<State extends object, Input, Output> {
  readonly #model: SequentialModel<State, Input, Output>;
  readonly #operations: readonly SearchedOperation<Input, Output>[];
  readonly #line: EventLine;
  readonly #taken: TakenSet;
  readonly #previousEquivalents: Int32Array;
  readonly #seen = new Set<string>();
  readonly #frames: Frame<State>[] = [];
  readonly #longest: number[] = [];
  /** The length of the common prefix of `#frames` and `#longest`. */
  #commonLength = 0;
  #state: State;
  #endsLeft: number;
  #steps = 0;

  /** @param operations ordered by the time of their invocation */
  constructor(model: SequentialModel<State, Input, Output>, operations: readonly SearchedOperation<Input, Output>[]) {
    this.#model = model;
    this.#operations = operations;
    this.#line = new EventLine(operations);
    this.#taken = new TakenSet(operations.length);
    this.#previousEquivalents = previousEquivalents(model, operations);
    this.#state = model.init();
    this.#endsLeft = operations.filter(mustTakeEffect).length;
  }

  /** @param stepsMax the number of steps after which the search stops with `unknown` */
  run(stepsMax: number): SearchOutcome {
    this.#takeObservations();
    let event = this.#line.first();
    while (this.#endsLeft > 0) {
      if (this.#steps >= stepsMax) return this.#outcome('unknown');
      if (this.#line.isEnd(event)) {
        const abandoned = this.#backtrack();
        if (abandoned === null) return this.#outcome('violation');
        event = this.#line.after(abandoned);
      } else {
        event = this.#tryToTake(event) ? this.#line.first() : this.#line.after(event);
      }
    }
    return this.#outcome('linearizable');
  }

  #tryToTake(position: number): boolean {
    const searched = this.#at(position);
    const { input, ending } = searched.operation;
    if (ending.type === 'ok' && this.#model.isObservation(input, ending.result)) return false; // taken already if it fitted
    const previous = this.#previousEquivalents[position] ?? -1;
    if (previous >= 0 && !this.#taken.has(previous)) return false;

    this.#steps += 1;
    const state = this.#model.step(this.#state, input, outputOf(searched));
    if (state === null) return false;
    const stateKey = this.#model.stateKey(state);
    if (!mustTakeEffect(searched) && stateKey === this.#model.stateKey(this.#state)) return false;
    this.#taken.add(position);
    const configuration = this.#taken.key() + stateKey;
    if (this.#seen.has(configuration)) {
      this.#taken.delete(position);
      return false;
    }
    this.#seen.add(configuration);
    this.#push(position, state, false);
    this.#takeObservations();
    return true;
  }

  /** Takes every observation that matches the state and was invoked before the earliest remaining end. */
  #takeObservations(): void {
    for (let event = this.#line.first(); !this.#line.isEnd(event); event = this.#line.after(event)) {
      const { operation } = this.#at(event);
      const { input, ending } = operation;
      if (ending.type !== 'ok' || !this.#model.isObservation(input, ending.result)) continue;
      this.#steps += 1;
      if (this.#model.step(this.#state, input, ending.result) === null) continue;
      this.#taken.add(event);
      this.#push(event, this.#state, true);
    }
  }

  #push(position: number, state: State, isForced: boolean): void {
    this.#frames.push({ position, stateBefore: this.#state, isForced });
    this.#state = state;
    this.#line.lift(position);
    if (mustTakeEffect(this.#at(position))) this.#endsLeft -= 1;
  }

  /** Undoes the last choice and returns its position; null if there is none left. */
  #backtrack(): number | null {
    this.#keepIfLongest();
    for (let frame = this.#frames.pop(); frame !== undefined; frame = this.#frames.pop()) {
      this.#taken.delete(frame.position);
      this.#line.putBack(frame.position);
      if (mustTakeEffect(this.#at(frame.position))) this.#endsLeft += 1;
      this.#state = frame.stateBefore;
      this.#commonLength = Math.min(this.#commonLength, this.#frames.length);
      if (!frame.isForced) return frame.position;
    }
    return null;
  }

  #keepIfLongest(): void {
    if (this.#frames.length <= this.#longest.length) return;
    this.#longest.length = this.#commonLength;
    for (const { position } of this.#frames.slice(this.#commonLength)) this.#longest.push(position);
    this.#commonLength = this.#longest.length;
  }

  #outcome(verdict: SearchOutcome['verdict']): SearchOutcome {
    this.#keepIfLongest();
    return { verdict, longestOrder: this.#longest, steps: this.#steps };
  }

  #at(position: number): SearchedOperation<Input, Output> {
    const searched = this.#operations[position];
    invariant(searched !== undefined, `no operation at ${position}`);
    return searched;
  }
}

export const outputOf = <Input, Output>({ operation }: SearchedOperation<Input, Output>): Output | undefined =>
  operation.ending.type === 'ok' ? operation.ending.result : undefined;

/** For each operation that need not take effect, returns the previous such operation with the same effect, or −1. */
function previousEquivalents<State extends object, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  operations: readonly SearchedOperation<Input, Output>[],
): Int32Array {
  const twins = new Int32Array(operations.length).fill(-1);
  const lastOf = new Map<string, number>();
  for (const [position, searched] of operations.entries()) {
    if (mustTakeEffect(searched)) continue;
    const inputKey = model.inputKey(searched.operation.input);
    twins[position] = lastOf.get(inputKey) ?? -1;
    lastOf.set(inputKey, position);
  }
  return twins;
}
