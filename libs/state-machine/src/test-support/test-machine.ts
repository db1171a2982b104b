import { CURRENT_BEHAVIOUR, type Behaviour } from '../migrations/behaviour-flags.js';
import { encodeCommandBatch } from '../codec/command-batch-codec.js';
import type { Command, CommandOrigin } from '../commands.js';
import type { Outcome } from '../outcomes.js';
import type { ApplyResult } from '../state-machine-api.js';
import { StateMachine } from '../state-machine.js';
import type { StateMachineOptions } from '../state-machine-api.js';
import { lease } from './commands.js';

const FIRST_WALL_CLOCK_MS = 1_700_000_000_000;

/** A state machine that is fed through its codec, one entry after the other. */
export class TestMachine {
  readonly state: StateMachine;
  term = 1;
  /** The behaviour under which entries are encoded. */
  behaviour: Behaviour = CURRENT_BEHAVIOUR;
  /** If set, large entries are applied in steps, and this is called at every pause. */
  onPause: (() => void) | null = null;

  constructor(options: StateMachineOptions = {}) {
    this.state = new StateMachine(options);
  }

  apply(origin: CommandOrigin, commands: readonly Command[]): ApplyResult {
    const index = this.state.lastApplied + 1;
    const proposedAtMs = FIRST_WALL_CLOCK_MS + index;
    const command = encodeCommandBatch({ origin, commands }, this.behaviour);
    const entry = { index, term: this.term, proposedAtMs, command };
    if (this.onPause === null) return this.state.apply(entry);
    let result = this.state.beginApply(entry);
    for (; result === null; result = this.state.continueApply()) this.onPause();
    return result;
  }

  /** Applies one entry with these commands. */
  run(...commands: Command[]): ApplyResult {
    return this.apply({ type: 'none' }, commands);
  }

  /** Applies one command and returns its outcome. */
  do(command: Command): Outcome {
    return only(this.run(command).outcomes);
  }

  /** Applies one entry of a session. `commands` is keyed by sequence number. */
  session(number: number, acknowledgedThrough: number, commands: ReadonlyMap<number, Command>): readonly Outcome[] {
    const sequences = [...commands.keys()];
    const origin: CommandOrigin = { type: 'session', leaseId: lease(number), acknowledgedThrough, sequences };
    return this.apply(origin, [...commands.values()]).outcomes;
  }

  withKey(idempotencyKey: string, command: Command): Outcome {
    return only(this.apply({ type: 'idempotencyKey', idempotencyKey }, [command]).outcomes);
  }
}

function only(outcomes: readonly Outcome[]): Outcome {
  const [outcome] = outcomes;
  if (outcome === undefined || outcomes.length > 1) throw new Error(`expected one outcome, not ${outcomes.length}`);
  return outcome;
}
