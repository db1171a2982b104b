import type { Behaviour } from '../behaviour-flags.js';
import type { CommandBatch } from '../commands.js';
import type { ApplyContext, ReplicatedState } from './apply-context.js';
import type { Pace } from './steps.js';

/** Creates the context for applying an entry that was proposed under `behaviour`. */
export function entryContext(
  state: ReplicatedState,
  batch: CommandBatch | null,
  { term, proposedAtMs }: Pick<ApplyContext, 'term' | 'proposedAtMs'>,
  { behaviour, pace }: { readonly behaviour: Behaviour; readonly pace: Pace },
): ApplyContext {
  const { auth } = state;
  const credential = batch?.origin.credential ?? '';
  return {
    state,
    behaviour: state.cluster.behaviourFor(behaviour),
    term,
    proposedAtMs,
    revisions: [],
    grants: [],
    evictions: [],
    session: batch?.origin.type === 'session' ? batch.origin.leaseId : null,
    leaseChanges: [],
    credential,
    actor: auth.isEnabled ? auth.actor(credential, proposedAtMs) : null,
    pace,
  };
}
