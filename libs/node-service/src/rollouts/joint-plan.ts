import {
  DEFAULT_ROLLOUT_TIMEOUT_MS,
  MAX_CHANGE_KEYS,
  type InstanceVerdict,
  type JointAnswers,
} from '@latchkey/contracts';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import {
  layerCandidates,
  needsOfCommand,
  type Candidate,
  type ConfigChangeCommand,
  type LeaseId,
  type Reader,
  type RunningRollout,
  type StateReader,
} from '@latchkey/state-machine';
import { throwIfDenied } from '../auth/denials.js';
import { withoutRetry } from '../auth/principal.js';
import type { ConfigParts } from '../config/config-parts.js';
import type { RunCall } from '../requests/handler.js';
import { PLAN_MARGIN_MS, verdicts } from './ask-instances.js';
import { checksJointly, foldedCandidate, layersFor } from './folded-candidate.js';
import { startRollout } from './start-rollout.js';

type Stack = { readonly readers: readonly Reader[] };
type Question = {
  readonly change: ConfigChangeCommand;
  readonly stacks: readonly Stack[];
  readonly timeoutMs?: number;
};

const MAX_PLANS_AT_ONCE = 16;

/** Asks the instances about the end state of a change in several namespaces. An instance may have several verdicts. @throws WireError */
export async function askJointly(
  parts: ConfigParts,
  { change, stacks, timeoutMs = DEFAULT_ROLLOUT_TIMEOUT_MS }: Question,
  { origin, guard }: RunCall,
): Promise<JointAnswers> {
  const { reader } = parts;
  const scheduler = schedulerOf(parts.clock);
  const layers = layerCandidates(change.prefix, new Map(change.writes.map(({ name, value }) => [name, value])));
  const groups = (await scheduler.run(hasMixedSession(reader, layers, stacks)))
    ? stacks.map(({ readers }) => readers[0]?.prefixes ?? [])
    : stacks.slice(0, 1).map(() => []);
  const ask = async (stack: readonly string[]): Promise<RunningRollout> => {
    const writes = change.writes.filter(
      ({ name }) => stack.length === 0 || stack.some((each) => (change.prefix + name).startsWith(each)),
    );
    const command = {
      ...change,
      type: 'syncPlan',
      writes,
      stack,
      plan: { stages: [], bakeMs: 0, timeoutMs, labels: [] },
    } as const;
    // The log would refuse it too, but could not name the permission.
    throwIfDenied(guard.denial(needsOfCommand(command)));
    const start = async (): Promise<number> =>
      (await startRollout(parts, command, withoutRetry(origin)))?.rolloutId ?? 0;
    return parts.plans.run(start, timeoutMs + PLAN_MARGIN_MS);
  };
  const [instances, inexact] = [new Array<InstanceVerdict>(), new Set<string>()];
  const atOnce = Math.min(MAX_PLANS_AT_ONCE, Math.floor(MAX_CHANGE_KEYS / change.writes.length));
  // After a silent instance the outcome is known, and the caller would not wait for another.
  for (let at = 0; at < groups.length && !instances.some(({ verdict }) => verdict === 'silent'); at += atOnce) {
    // A wait holds little memory, and must not keep imports from running.
    parts.running.count -= 1;
    const plans = await Promise.all(groups.slice(at, at + atOnce).map(ask)).finally(() => (parts.running.count += 1));
    throwIfDenied(guard.denial());
    for (const plan of plans) {
      instances.push(...(await scheduler.run(verdicts(parts, plan.rollout.prefix, plan, guard.may))));
      for (const lease of await scheduler.run(inexactIn(reader, plan))) inexact.add(lease);
    }
  }
  return { instances, inexact: [...inexact] };
}

/** An older SDK lays one change over all of its live objects, so those with different layers need a plan each. */
function* hasMixedSession(
  reader: StateReader,
  layers: ReadonlyMap<string, Candidate>,
  stacks: readonly Stack[],
): Steps<boolean> {
  const stackOf = new Map<LeaseId, Stack>();
  for (const stack of layers.size > 1 ? stacks : [])
    for (const { leaseId } of stack.readers) {
      if ((stackOf.get(leaseId) ?? stack) !== stack && !checksJointly(reader, leaseId)) return true;
      stackOf.set(leaseId, stack);
      yield 1;
    }
  return false;
}

function* inexactIn(
  reader: StateReader,
  { rollout, candidate, participants }: RunningRollout,
): Steps<readonly LeaseId[]> {
  const [layers, inexact] = [layerCandidates(rollout.prefix, candidate), new Array<LeaseId>()];
  for (const [leaseId, { readerIds }] of participants) {
    yield 4;
    const views = readerIds.flatMap((readerId) => reader.readers.get(leaseId, readerId) ?? []);
    if (checksJointly(reader, leaseId) || layersFor(layers, views).length <= 1) continue;
    if (!(yield* foldedCandidate(reader, layers, views)).isExact) inexact.push(leaseId);
  }
  return inexact;
}
