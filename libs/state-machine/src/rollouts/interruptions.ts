// The effects of other commands on running roll-outs. A roll-out never blocks another command.
import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext } from '../apply/apply-context.js';
import { stepsOf, type Work } from '../apply/steps.js';
import { SINCE } from '../migrations/rules.js';
import type { Command } from '../commands.js';
import { CONFIG_PREFIX, namespacePrefixOf } from '../config/command-types.js';
import type { LeaseId } from '../ids.js';
import { isSingleKey, type KeyRange } from '../mvcc/key-range.js';
import type { Outcome } from '../outcomes.js';
import { dismiss, leave } from './membership.js';
import { foldersOf } from './reader-view.js';
import { abort, asCluster } from './transitions.js';
import { hasLostAuthor, hasLostAccessOrToken, hasLostReadAccess } from './trust.js';

/**
 * Removes an ended session from all roll-outs, and deletes its readers. Must run before the session's instance is
 * removed, because an abort records that instance.
 */
export function endReaders(context: ApplyContext, leaseId: LeaseId, reason: 'revoked' | 'expired'): void {
  const { readers, rollouts } = context.state;
  for (const running of rollouts.running.values()) {
    if (reason === 'expired' && hasLostAccessOrToken(context, running, leaseId)) dismiss(context, running, [leaseId]);
    else leave(context, running, leaseId, reason === 'revoked');
  }
  readers.deleteSession(leaseId);
}

/**
 * Executes a command, then aborts each roll-out whose keys it wrote, whose schemas it changed, or whose author lost
 * write access through it.
 */
export function* executeAndAbortConflicts(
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
  if (context.behaviour < SINCE.commandInterruptions || outcome.type === 'refused') return outcome;
  // Deleting a key that exists only in a candidate emits no event, so check the command itself.
  const written = command.type === 'schemaChecked' ? command.command : command;
  if (written.type === 'delete') abortDeleted(context, written.range);
  if (written.type === 'configChange')
    for (const { name, value } of written.writes) if (value === null) abortOverwritten(context, written.prefix + name);
  if (command.type === 'authRole' || command.type === 'authRevoke') yield* followGrants(context);
  return outcome;
}

function* followGrants(context: ApplyContext): Steps<undefined> {
  for (const running of context.state.rollouts.running.values()) {
    if (context.pace.isDue(1 + running.participants.size)) yield;
    if (hasLostAuthor(context, running.rollout)) abort(asCluster(context), running, { cause: 'authorRevoked' });
    else
      dismiss(
        context,
        running,
        [...running.participants.keys()].filter((leaseId) => hasLostReadAccess(context, running, leaseId)),
      );
  }
  return undefined;
}

function abortDeleted(context: ApplyContext, range: KeyRange): void {
  if (isSingleKey(range)) return abortOverwritten(context, range.start);
  const contains = (key: string): boolean => key >= range.start && (range.end === null || key < range.end);
  for (const { rollout, candidate } of context.state.rollouts.running.values()) {
    if (rollout.isPlan || !(contains(rollout.prefix) || range.start.startsWith(rollout.prefix))) continue;
    const name = [...candidate.keys()].find((each) => contains(rollout.prefix + each));
    if (name !== undefined) abortOverwritten(context, rollout.prefix + name);
  }
}

function abortOverwritten(context: ApplyContext, key: string): void {
  if (!key.startsWith(CONFIG_PREFIX)) return;
  const prefix = namespacePrefixOf(key);
  const running = context.state.rollouts.running.get(prefix);
  const name = key.slice(prefix.length);
  if (running === undefined) return;
  // A key below the candidate would hide a part of it, which a strict roll-out must not store.
  const above = running.rollout.isStrict ? foldersOf(name).map((folder) => folder.slice(0, -1)) : [];
  if ([name, ...above].some((each) => running.candidate.has(each)))
    abort(asCluster(context), running, { cause: 'overwritten', detail: name });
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
