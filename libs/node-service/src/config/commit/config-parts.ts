import type { ConfigJobs } from '@latchkey/config/jobs';
import type { RequestLimits } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { Command, CommandOrigin, Outcome, StateReader } from '@latchkey/state-machine';
import type { PastValues } from '../../cluster/history/past-values.js';
import { errorBodyOfRefusal, wireError, WireError } from '../../wire/wire-error.js';
import type { PlanWaits } from './plan-waits.js';
import type { SchemaChecker } from './schema-checker.js';
import type { ValidatingProposer } from './validating-proposer.js';
import type { SecretSealer } from '../../cluster/encryption/secret-sealer.js';

export type ConfigParts = {
  readonly reader: StateReader;
  readonly past: PastValues;
  readonly proposer: ValidatingProposer;
  readonly checker: SchemaChecker;
  readonly sealer: SecretSealer;
  readonly jobs: ConfigJobs;
  readonly limits: RequestLimits;
  readonly clock: Clock;
  readonly plans: PlanWaits;
  /** Requests in flight that may each hold a whole namespace. */
  readonly running: { count: number };
};

/** How often a command that is computed from the state is tried while other clients keep changing that state. */
const MAX_ATTEMPTS = 8;

/**
 * Proposes a change and returns its outcome, or null if the state that it was computed from has changed.
 * @throws WireError for any other refusal
 */
export async function commit(
  { proposer }: ConfigParts,
  command: Command,
  origin?: CommandOrigin,
): Promise<Extract<Outcome, { readonly type: 'configChanged' }> | null> {
  const [outcome] = (await proposer.propose([command], origin)).outcomes;
  if (outcome?.type === 'configChanged') return outcome;
  if (outcome?.type !== 'refused')
    throw wireError('INVALID_ARGUMENT', 'this id was used before for another operation', { field: 'id' });
  if (outcome.code === 'BASIS_CHANGED') return null;
  throw new WireError(errorBodyOfRefusal(outcome));
}

/** Repeats `attempt` until it gives a result. @throws WireError */
export async function untilUndisturbed<Result>(attempt: () => Promise<Result | null>): Promise<Result> {
  for (let count = 0; count < MAX_ATTEMPTS; count += 1) {
    const result = await attempt();
    if (result !== null) return result;
  }
  throw wireError(
    'OVERLOADED',
    `other clients changed these settings during each of ${MAX_ATTEMPTS} attempts; nothing was written`,
  );
}
