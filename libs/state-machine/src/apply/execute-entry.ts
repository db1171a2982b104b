import type { Steps } from '@latchkey/scheduler/steps';
import type { Behaviour } from '../migrations/behaviour-flags.js';
import type { EntryBatches } from '../codec/batch-group.js';
import type { CommandBatch } from '../commands.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import type { ApplyResult } from '../state-machine-api.js';
import type { ApplyContext, ReplicatedState } from './apply-context.js';
import { executeBatch } from './exactly-once.js';
import { finish, stepsOf, type Pace, type Work } from './steps.js';

/** Creates the context for applying an entry that was proposed under `behaviour`. */
export function entryContext(
  state: ReplicatedState,
  { term, proposedAtMs }: Pick<ApplyContext, 'term' | 'proposedAtMs'>,
  behaviour: Behaviour,
  pace: Pace,
): ApplyContext {
  return {
    state,
    behaviour: state.cluster.behaviourFor(behaviour),
    term,
    proposedAtMs,
    revisions: [],
    grants: [],
    evictions: [],
    leaseChanges: [],
    session: null,
    credential: '',
    actor: null,
    pace,
  };
}

export function executeEntry(context: ApplyContext, batches: EntryBatches): ApplyResult {
  const outcomes = batches.map((batch) => finish(executeAsOrigin(context, batch)));
  return resultOf(context, outcomes);
}

export function* executeEntryInSteps(context: ApplyContext, batches: EntryBatches): Steps<ApplyResult> {
  const outcomes: Outcome[][] = [];
  for (const batch of batches) outcomes.push(yield* stepsOf(executeAsOrigin(context, batch)));
  return resultOf(context, outcomes);
}

/** The batches of an entry come from different clients, so none may inherit the session or identity of another. */
function executeAsOrigin(context: ApplyContext, batch: CommandBatch | null): Work<Outcome[]> {
  if (batch === null) return [refusal('MALFORMED')];
  const { auth } = context.state;
  const { origin } = batch;
  context.session = origin.type === 'session' ? origin.leaseId : null;
  context.credential = origin.credential ?? '';
  context.actor = auth.isEnabled ? auth.actor(context.credential, context.proposedAtMs) : null;
  return executeBatch(context, batch);
}

function resultOf(context: ApplyContext, outcomesByBatch: readonly Outcome[][]): ApplyResult {
  const { revisions, grants, leaseChanges, evictions } = context;
  const only = outcomesByBatch.length === 1 ? outcomesByBatch[0] : undefined;
  const result =
    only === undefined
      ? { outcomes: ([] as Outcome[]).concat(...outcomesByBatch), revisions, grants, leaseChanges, outcomesByBatch }
      : { outcomes: only, revisions, grants, leaseChanges };
  return evictions.length > 0 ? { ...result, evictions } : result;
}
