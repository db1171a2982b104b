import type { ApplyContext } from '../apply/apply-context.js';
import { ADMIN_ONLY } from '../auth/needs.js';
import { BEHAVIOURS, isBehaviour } from '../migrations/behaviour-flags.js';
import { SINCE } from '../migrations/rules.js';
import type { CommandTable } from '../command-definition.js';
import type { CommandOf } from '../commands.js';
import { revision } from '../ids.js';
import { invariant } from '../invariant.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { unsupportedVersion } from './cluster-settings.js';
import { migrateComments } from '../migrations/comment-claims.js';

export const CLUSTER_COMMANDS: CommandTable<'clusterUpdate' | 'revisionJump'> = {
  clusterUpdate: {
    tag: 24,
    since: BEHAVIOURS.clusterVersion,
    needs: () => ADMIN_ONLY,
    audit: null,
    encode: (sink, { version, quotaBytes }) => {
      sink.varint(version);
      sink.varint(quotaBytes);
    },
    decode: (source) => ({ type: 'clusterUpdate', version: source.varint(), quotaBytes: source.varint() }),
    execute: executeClusterUpdate,
    work: () => 1,
    isHousekeeping: () => true,
  },
  revisionJump: {
    tag: 25,
    since: BEHAVIOURS.jumps,
    needs: () => ADMIN_ONLY,
    audit: null,
    encode: (sink, { to }) => sink.varint(to),
    decode: (source) => ({ type: 'revisionJump', to: revision(source.varint()) }),
    execute: ({ state }, { to }) => {
      state.keySpace.skipTo(to);
      state.hash.mixText('revisionJumped');
      state.hash.mixNumber(state.keySpace.revision);
      return { type: 'clusterUpdated', revision: state.keySpace.revision };
    },
    work: () => 1,
    isHousekeeping: () => true,
  },
};

/**
 * @throws StateInvariantViolation for a version that this build does not know: applying further entries would diverge
 */
function executeClusterUpdate(
  { state, proposedAtMs }: ApplyContext,
  { version, quotaBytes }: CommandOf<'clusterUpdate'>,
): Outcome {
  if (version < BEHAVIOURS.clusterVersion) return refusal('MALFORMED');
  invariant(isBehaviour(version), unsupportedVersion(version));
  const reaches = (since: number): boolean => state.cluster.version < since && version >= since;
  if (reaches(SINCE.historyStart)) state.configHistory.begin(state.keySpace.revision);
  if (reaches(SINCE.commentClaims)) migrateComments(state);
  state.cluster.update(version, quotaBytes, proposedAtMs);
  state.hash.mixText('clusterUpdated');
  state.hash.mixNumber(state.cluster.version);
  state.hash.mixNumber(quotaBytes);
  state.hash.mixText(state.cluster.historyId ?? '');
  return { type: 'clusterUpdated', revision: state.keySpace.revision };
}
