import type { ApplyContext } from '../apply/apply-context.js';
import { BEHAVIOURS, isBehaviour } from '../behaviour-flags.js';
import type { Command } from '../commands.js';
import { invariant } from '../invariant.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { unsupportedVersion } from './cluster-settings.js';

/** @throws StateInvariantViolation for a version that this build does not know: applying further entries would diverge */
export function executeClusterUpdate(
  { state, proposedAtMs }: ApplyContext,
  { version, quotaBytes }: Extract<Command, { readonly type: 'clusterUpdate' }>,
): Outcome {
  if (version < BEHAVIOURS.clusterVersion) return refusal('MALFORMED');
  invariant(isBehaviour(version), unsupportedVersion(version));
  if (state.cluster.version < BEHAVIOURS.clusterVersion) state.configHistory.begin(state.keySpace.revision);
  state.cluster.update(version, quotaBytes, proposedAtMs);
  state.hash.mixText('clusterUpdated');
  state.hash.mixNumber(state.cluster.version);
  state.hash.mixNumber(quotaBytes);
  state.hash.mixText(state.cluster.historyId ?? '');
  return { type: 'clusterUpdated', revision: state.keySpace.revision };
}
