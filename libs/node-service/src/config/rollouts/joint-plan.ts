import { DEFAULT_ROLLOUT_TIMEOUT_MS, type JointAnswers } from '@latchkey/contracts';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import {
  layerCandidates,
  needsOfCommand,
  type ConfigChangeCommand,
  type Reader,
  type StateReader,
} from '@latchkey/state-machine';
import { throwIfDenied } from '../../auth/denials.js';
import { withoutRetry } from '../../auth/principal.js';
import type { ConfigParts } from '../commit/config-parts.js';
import type { RunCall } from '../../call/call.js';
import { wireError } from '../../wire/wire-error.js';
import { PLAN_MARGIN_MS, verdicts } from './ask-instances.js';
import { startRollout } from './start-rollout.js';

type Stack = { readonly readers: readonly Reader[] };
type Question = {
  readonly change: ConfigChangeCommand;
  readonly stacks: readonly Stack[];
  readonly timeoutMs?: number;
};

/** These SDKs would check the first changed layer, and accept the others unseen. */
const ONE_LAYER_SDK = /^0\.[0-5]\./;

/** Asks the instances about the end state of a change in several namespaces. @throws WireError */
export async function askJointly(
  parts: ConfigParts,
  { change, stacks, timeoutMs = DEFAULT_ROLLOUT_TIMEOUT_MS }: Question,
  { origin, guard }: RunCall,
): Promise<JointAnswers> {
  if (stacks.length === 0) return { instances: [], inexact: [] };
  const scheduler = schedulerOf(parts.clock);
  const command = {
    ...change,
    type: 'syncPlan',
    stack: [],
    plan: { stages: [], bakeMs: 0, timeoutMs, labels: [] },
  } as const;
  // The log would refuse it too, but could not name the permission.
  throwIfDenied(guard.denial(needsOfCommand(command)));
  const layers = layerCandidates(change.prefix, new Map(change.writes.map(({ name, value }) => [name, value])));
  if (layers.size > 1) await scheduler.run(refuseOneLayerSdks(parts.reader, stacks));
  const start = async (): Promise<number> => (await startRollout(parts, command, withoutRetry(origin)))?.rolloutId ?? 0;
  // A wait holds little memory, and must not keep imports from running.
  parts.running.count -= 1;
  const plan = await parts.plans.run(start, timeoutMs + PLAN_MARGIN_MS).finally(() => (parts.running.count += 1));
  throwIfDenied(guard.denial());
  return { instances: await scheduler.run(verdicts(parts, plan.rollout.prefix, plan, guard.may)), inexact: [] };
}

function* refuseOneLayerSdks({ instances }: StateReader, stacks: readonly Stack[]): Steps {
  for (const { readers } of stacks)
    for (const { leaseId } of readers) {
      if (ONE_LAYER_SDK.test(instances.get(leaseId)?.version ?? ''))
        throw wireError(
          'UPGRADE_REQUIRED',
          'an instance with an SDK before 0.6 cannot check a change of several namespaces; upgrade it to 1.0 or later',
        );
      yield 1;
    }
}
