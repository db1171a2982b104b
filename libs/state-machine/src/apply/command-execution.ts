import { executeAudited } from '../auth/audit-trail.js';
import { definitionOf } from '../command-table.js';
import type { Command } from '../commands.js';
import { enforceSchemas } from '../config/schema-guard.js';
import { protectSecrets } from '../config/secret-values.js';
import type { Outcome } from '../outcomes.js';
import { executeAndAbortConflicts } from '../rollouts/interruptions.js';
import type { ApplyContext } from './apply-context.js';
import { Unfinished, type Work } from './steps.js';
import { withHoldLeasesEnded } from '../locks/timed-holds.js';

/** Executes one command: it takes effect as a whole, under at most one revision, or is refused. */
export function executeCommand(context: ApplyContext, command: Command): Work<Outcome> {
  if (context.state.rollouts.running.size === 0) return executeGuarded(context, command);
  return new Unfinished(executeAndAbortConflicts(context, command, () => executeGuarded(context, command)));
}

function executeGuarded(context: ApplyContext, command: Command): Work<Outcome> {
  const { type } = command;
  // The commands of a plain lock write no setting, and end no timed hold.
  if (type === 'queueEnter' || type === 'queueLeave') return execute(context, command);
  const hasHolds = context.state.queues.hasTimedHolds;
  const work = protectSecrets(context, command) ?? enforceSchemas(context.state, command) ?? execute(context, command);
  return hasHolds ? withHoldLeasesEnded(context, work) : work;
}

function execute(context: ApplyContext, command: Command): Work<Outcome> {
  const definition = definitionOf(command.type);
  return context.actor === null ? definition.execute(context, command) : executeAudited(context, command, definition);
}
