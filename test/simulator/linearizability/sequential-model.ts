import type { Ending } from './history.js';

/** One operation of a history over any kind of object. Times are of one monotonic clock. */
export type TimedOperation<Input, Output> = {
  readonly client: string;
  readonly input: Input;
  readonly invokedAtMs: number;
  readonly ending: Ending<Output>;
};

/**
 * The sequential specification of an object, against which a concurrent history is checked. All functions are pure, and
 * `State` is immutable.
 */
export type SequentialModel<State extends object, Input, Output> = {
  readonly init: () => State;
  /**
   * Returns the next state, or null if this output is impossible in this state. `output` is undefined if the client got
   * no response; any output is then allowed.
   */
  readonly step: (state: State, input: Input, output: Output | undefined) => State | null;
  /** Different for different states. */
  readonly stateKey: (state: State) => string;
  /** Must differ for inputs with different effects. Unanswered operations with equal `inputKey` are interchangeable. */
  readonly inputKey: (input: Input) => string;
  /**
   * The object that the operation is about. Objects are checked one by one (Herlihy and Wing: linearizability is
   * local).
   */
  readonly partitionOf: (input: Input) => string;
  /** Whether an operation with this answer never changes the state: it is then taken as soon as it fits. */
  readonly isObservation: (input: Input, output: Output) => boolean;
  /** Formats an operation for reports. `output` is undefined if the client got no response. */
  readonly describe: (input: Input, output: Output | undefined) => string;
  readonly describeState: (state: State) => string;
  /**
   * Uses an object's whole history to constrain its unanswered operations. This only prunes the search, and must not
   * change the verdict. Operations missing from the result may have taken effect at any time, or never.
   */
  readonly settleUnanswered?: (operations: readonly TimedOperation<Input, Output>[]) => Settlement<Input, Output>;
};

/** By unanswered operation: the time by which it must have taken effect, or null if it can be left out. */
export type Settlement<Input, Output> = ReadonlyMap<TimedOperation<Input, Output>, number | null>;
