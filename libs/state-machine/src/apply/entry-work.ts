import type { EntryBatches } from '../codec/batch-group.js';
import { definitionOf } from '../command-table.js';
import type { Command } from '../commands.js';
import type { ReplicatedState } from './apply-context.js';

/**
 * Whether the commands may write or read more than `maxWork` records, and can be applied in steps. No result depends on
 * this estimate: it only decides whether the node pauses while it applies them.
 */
export function needsSteps(state: ReplicatedState, batches: EntryBatches, maxWork: number): boolean {
  const hasManyGroupedEntries = state.queues.groupedCount > maxWork;
  let work = 0;
  for (const batch of batches)
    for (const command of batch?.commands ?? []) {
      work +=
        hasManyGroupedEntries && mayRemoveHolder(command)
          ? Infinity
          : definitionOf(command.type).work(command, state, maxWork);
      if (work > maxWork) return !batches.some((each) => each?.commands.some(changesClusterOrAuth) === true);
    }
  return false;
}

/**
 * Whether the command changes cluster settings, credentials or roles. An unfinished entry cannot hide such changes from
 * readers, so they are never applied in steps. Nodes propose each in an entry of its own.
 */
function changesClusterOrAuth(command: Command): boolean {
  const { type } = command;
  if (type === 'schemaChecked') return changesClusterOrAuth(command.command);
  if (type === 'clusterUpdate' || type === 'revisionJump' || type === 'authIssuerKeys') return true;
  return type === 'authIssue' || type === 'authLogin' || type === 'authRevoke' || type === 'authRole';
}

const mayRemoveHolder = (command: Command): boolean => command.type !== 'put' || command.key.startsWith('locks/');
