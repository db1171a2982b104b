// What other commands do to roll-outs. They are never blocked by one.
import type { ApplyContext } from '../apply/apply-context.js';
import { stepsOf, type Steps, type Work } from '../apply/steps.js';
import type { Command } from '../commands.js';
import { CONFIG_PREFIX } from '../config/command-types.js';
import type { LeaseId } from '../ids.js';
import type { Outcome } from '../outcomes.js';
import { abort, asCluster, leave } from './transitions.js';

/** Before the session's instance is removed, because an abort names it. */
export function endReaders(context: ApplyContext, leaseId: LeaseId, reason: 'revoked' | 'expired'): void {
  const { readers, rollouts } = context.state;
  readers.deleteSession(leaseId);
  for (const running of rollouts.running.values()) leave(context, running, leaseId, reason === 'revoked');
}

/** Executes a command, and aborts the roll-outs whose keys it wrote or whose schemas it changed. */
export function* abortingOutdated(
  context: ApplyContext,
  command: Command,
  execute: () => Work<Outcome>,
): Steps<Outcome> {
  const firstRevision = context.revisions.length;
  const outcome = yield* stepsOf(execute());
  for (const { events } of context.revisions.slice(firstRevision)) {
    for (const event of events) {
      if (context.pace.isDue()) yield;
      abortOverwritten(context, event.type === 'put' ? event.record.key : event.key);
    }
  }
  const isChange = outcome.type === 'configChanged' && outcome.count > 0;
  if (isChange && command.type === 'configSchema' && (command.step === 'activate' || command.step === 'remove'))
    abortCovered(context, command.prefix);
  return outcome;
}

const namespacePrefixOf = (key: string): string => key.slice(0, key.indexOf('/', CONFIG_PREFIX.length) + 1);

function abortOverwritten(context: ApplyContext, key: string): void {
  if (!key.startsWith(CONFIG_PREFIX)) return;
  const prefix = namespacePrefixOf(key);
  const running = context.state.rollouts.running.get(prefix);
  const name = key.slice(prefix.length);
  if (running?.candidate.has(name) === true) abort(asCluster(context), running, { cause: 'overwritten', detail: name });
}

function abortCovered(context: ApplyContext, schemaPrefix: string): void {
  const prefix = namespacePrefixOf(schemaPrefix);
  const running = context.state.rollouts.running.get(prefix);
  const detail = schemaPrefix.slice(prefix.length);
  if (
    running !== undefined &&
    [...running.candidate].some(([name, value]) => value !== null && name.startsWith(detail))
  )
    abort(asCluster(context), running, { cause: 'schemaChanged', detail });
}
