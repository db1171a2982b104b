import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext } from '../apply/apply-context.js';
import type { Rollout } from './rollout.js';
import type { Candidate } from './rollouts.js';
import { NO_OPTIONS, participantsOf, recordOf } from './start.js';
import { asCluster, auditRollout, formatWrites } from './transitions.js';

type Check = Pick<Rollout, 'prefix' | 'author' | 'comment'> & { readonly timeoutMs: number };

/**
 * Lists a change that the instances have accepted in a plan as a promoted roll-out without stages, which is where scripts and the audit
 * log look for a checked change. The next revision must store the candidate, and the namespace must have no running roll-out.
 */
export function* recordPassedCheck(context: ApplyContext, { timeoutMs, ...check }: Check, candidate: Candidate): Steps {
  const { rollouts, keySpace, hash } = context.state;
  const { length: count } = yield* participantsOf(context, new Map([[check.prefix, candidate]]), []);
  if (context.pace.isDue(candidate.size + rollouts.all.size)) yield;
  const plan = { stages: [], bakeMs: 0, timeoutMs, labels: [] };
  const rollout = recordOf(context, { ...NO_OPTIONS, ...check, plan, lock: null, sync: null }, candidate);
  const outcome = { instanceCount: count, acceptedCount: count, step: 1, revision: keySpace.revision + 1 };
  rollouts.end(rollouts.start(rollout, new Map()), { ...outcome, phase: 'promoted' });
  for (const number of [rollout.id, candidate.size, count]) hash.mixNumber(number);
  auditRollout(context, rollout, 'rollout.start', `${rollout.id}: ${formatWrites({ candidate })}`);
  auditRollout(count === 0 ? context : asCluster(context), rollout, 'rollout.promote', `${rollout.id}`);
}
