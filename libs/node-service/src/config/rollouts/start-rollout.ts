import { DEFAULT_BAKE_MS, DEFAULT_ROLLOUT_TIMEOUT_MS, type RolloutPlan } from '@latchkey/contracts';
import type { ChangeCommand, CommandOrigin, ConfigChangeCommand, StartCommand } from '@latchkey/state-machine';
import type { ConfigParts } from '../commit/config-parts.js';
import { bytesOfText } from '../../wire/key-text.js';
import { usedBefore } from '../../wire/recalled-outcome.js';
import { errorBodyOfRefusal, wireError, WireError } from '../../wire/wire-error.js';

export function rolloutCommandOf(
  change: ConfigChangeCommand,
  plan: RolloutPlan,
  { isPlan = false, isStrict = false }: { readonly isPlan?: boolean; readonly isStrict?: boolean } = {},
): StartCommand {
  const { stages, labels = {}, timeoutMs = DEFAULT_ROLLOUT_TIMEOUT_MS, ifRunning = false } = plan;
  return {
    ...change,
    ...(isPlan || isStrict || ifRunning
      ? { type: 'checkStart', isPlan, isStrict, ifRunning }
      : { type: 'rolloutStart' }),
    plan: {
      stages: stages.map((stage) => ({
        size: Number.parseInt(String(stage), 10),
        isPercentage: typeof stage === 'string',
      })),
      bakeMs: plan.bakeMs ?? (stages.length === 0 ? 0 : DEFAULT_BAKE_MS),
      timeoutMs,
      labels: Object.entries(labels).map(([name, value]) => [name, bytesOfText(value)]),
    },
  };
}

/**
 * Starts the roll-out of a computed change. One without writes starts none, but is proposed too: it may repeat a request that did.
 * Null if the state that the change was computed from has changed.
 * @throws WireError for any other refusal
 */
export async function startRollout(
  { proposer }: ConfigParts,
  command: ChangeCommand,
  origin: CommandOrigin,
): Promise<{ readonly revision: number; readonly rolloutId?: number } | null> {
  const [outcome] = (await proposer.propose([command], origin)).outcomes;
  if (outcome === undefined) throw wireError('INTERNAL', 'the start of the roll-out had no outcome');
  if (outcome.type === 'rolloutChanged')
    return { revision: outcome.revision, ...(outcome.id === 0 ? {} : { rolloutId: outcome.id }) };
  if (outcome.type !== 'refused') throw new WireError(usedBefore(outcome));
  if (outcome.code === 'BASIS_CHANGED') return null;
  throw new WireError(errorBodyOfRefusal(outcome));
}
