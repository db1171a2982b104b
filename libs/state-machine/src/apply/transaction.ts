import type { Steps } from '@latchkey/scheduler/steps';
import { committed, type ApplyContext, type ReplicatedState } from './apply-context.js';
import type { DeleteOperation, Operation, PutOperation, RangeOperation, TransactionOperation } from '../commands.js';
import { holds } from './comparisons.js';
import { assertNever } from '../invariant.js';
import { deleteRange, put, readRange } from './operations.js';
import type { OperationOutcome, Refusal, TransactionOutcome } from '../outcomes.js';
import { entryIdOfKey } from '../locks/queue-key.js';
import { ReadBudget } from './read-budget.js';
import { refusal } from '../refusal.js';
import { refuseShape } from './transaction-shape.js';
import { leaseAfterPut, refuseDelete, refusePut } from './write-guards.js';
import { isOverQuota, lacksRoomFor } from '../cluster/quota.js';
import { Unfinished, type Work } from './steps.js';

/** The chosen branch of a transaction, with its nested transactions resolved too. */
type Branch = { readonly type: 'branch'; readonly succeeded: boolean; readonly steps: readonly Step[] };
type Step = PutOperation | DeleteOperation | RangeOperation | Branch;

/**
 * Runs a transaction atomically. All comparisons (including nested ones), the read budget and the guards of the chosen
 * operations are evaluated before the first write. Then either everything is written under one revision, or nothing.
 * Evaluating the guards early is safe because a transaction cannot write a key twice.
 */
export function executeTransaction(
  context: ApplyContext,
  transaction: TransactionOperation,
): Work<TransactionOutcome | Refusal> {
  const wrongShape = refuseShape(transaction);
  if (wrongShape !== null) return wrongShape;
  const budget = new ReadBudget(context.state.keySpace);
  const branch = chooseBranch(context.state, transaction, budget);
  if (budget.isExceeded) return refusal('TOO_LARGE');
  const refused = refuseSteps(context.state, branch, new Set());
  if (refused !== null) return refused;
  if (isOverQuota(context.state) && lacksRoomFor(context, writesOf(branch))) return refusal('QUOTA_EXCEEDED');
  return new Unfinished(run(context, branch)).map((outcome) => committed(context, outcome));
}

/** Evaluates the comparisons and selects the branch to run. The result is invalid if the budget was exceeded. */
function chooseBranch(state: ReplicatedState, transaction: TransactionOperation, budget: ReadBudget): Branch {
  const succeeded = transaction.comparisons.every(
    (comparison) => budget.allows(comparison) && holds(state.keySpace, comparison),
  );
  const operations: readonly Operation[] = succeeded ? transaction.success : transaction.failure;
  const steps = operations.map((each): Step => {
    if (each.type === 'transaction') return chooseBranch(state, each, budget);
    budget.add(each);
    return each;
  });
  return { type: 'branch', succeeded, steps };
}

/**
 * @param entered the queues that earlier steps enter. A transaction may enter a queue only once, because two entries
 *   created in one revision would share a fencing token.
 */
function refuseSteps(state: ReplicatedState, branch: Branch, entered: Set<string>): Refusal | null {
  for (const step of branch.steps) {
    const refused = refuseStep(state, step, entered);
    if (refused !== null) return refused;
  }
  return null;
}

function refuseStep(state: ReplicatedState, step: Step, entered: Set<string>): Refusal | null {
  switch (step.type) {
    case 'put':
      return refusePut(state, step) ?? refuseSecondQueueEntry(state, step, entered);
    case 'delete':
      return refuseDelete(state, step);
    case 'range':
      return null;
    case 'branch':
      return refuseSteps(state, step, entered);
    default:
      return assertNever(step);
  }
}

function refuseSecondQueueEntry(state: ReplicatedState, operation: PutOperation, entered: Set<string>): Refusal | null {
  const current = state.keySpace.get(operation.key);
  const leaseId = leaseAfterPut(operation, current);
  if (current !== null || leaseId === null) return null;
  const id = entryIdOfKey(operation.key, leaseId);
  if (id === null) return null;
  const queue = `${id.space}/${id.name}`;
  if (entered.has(queue)) return refusal('DUPLICATE_KEY');
  entered.add(queue);
  return null;
}

function writesOf(step: Step): (PutOperation | DeleteOperation)[] {
  if (step.type === 'branch') return step.steps.flatMap(writesOf);
  return step.type === 'range' ? [] : [step];
}

function* run(context: ApplyContext, branch: Branch): Steps<TransactionOutcome> {
  const responses: OperationOutcome[] = [];
  for (const step of branch.steps) {
    if (context.pace.isDue()) yield;
    const work = runStep(context, step);
    responses.push(work instanceof Unfinished ? yield* work.steps : work);
  }
  return {
    type: 'transaction',
    revision: context.state.keySpace.pendingRevision,
    succeeded: branch.succeeded,
    responses,
  };
}

function runStep(context: ApplyContext, step: Step): Work<OperationOutcome> {
  switch (step.type) {
    case 'put':
      return put(context, step);
    case 'delete':
      return deleteRange(context, step);
    case 'range':
      return readRange(context, step);
    case 'branch':
      return new Unfinished(run(context, step));
    default:
      return assertNever(step);
  }
}
