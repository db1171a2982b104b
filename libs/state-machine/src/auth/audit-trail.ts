import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext } from '../apply/apply-context.js';
import { Unfinished, type Work } from '../apply/steps.js';
import type { CommandDefinition } from '../command-definition.js';
import type { Command } from '../commands.js';
import type { KeyEvent } from '../events.js';
import type { Outcome } from '../outcomes.js';
import type { AuditKind } from './audit-log.js';
import { CLUSTER_IDENTITY, tokenIdOf, type AuditNote } from './command-types.js';

export const MAX_DETAIL_BYTES = 900;
/** One range deletion must not flush the audit log. */
export const MAX_ENTRIES_PER_COMMAND = 32;
/** Keys whose puts are audited. A put of any other key changes no audited key either, so it is skipped. */
const AUDITED_KEY = /^(?:config|locks|elections)\//;
/** Captures the namespace and the name. */
export const SETTING_KEY = /^config\/([^/]*)\/?(.*)$/s;
const QUEUE_KEY = /^(lock|election)s\/(?:(.*)\/)?([^/]*)$/s;

export function audit(context: ApplyContext, kind: AuditKind, { action, target, detail }: AuditNote): void {
  const { state, credential, proposedAtMs } = context;
  // While authentication is off there is no actor, but the caller may be known all the same.
  const actor = context.actor ?? state.auth.actor(credential, proposedAtMs);
  const identity = actor?.identity ?? '(anonymous)';
  const tokenId = tokenIdOf(actor?.credential ?? '') ?? '';
  state.auth.audit.add(kind, {
    atMs: Math.floor(proposedAtMs),
    revision: state.keySpace.revision,
    identity,
    tokenId,
    action,
    target,
    detail,
  });
  for (const text of [identity, action, target, detail]) state.hash.mixText(text);
}

/** Joins as many items as fit in an audit entry, followed by "and N more" for the rest. */
export function formatDetailList(items: readonly string[]): string {
  const list = new DetailList();
  for (const item of items) list.add(item);
  return list.text;
}

class DetailList {
  readonly #fitting: string[] = [];
  #bytes = 0;
  #otherCount = 0;

  add(item: string): void {
    this.#bytes += item.length + ', '.length;
    if (this.#bytes > MAX_DETAIL_BYTES) this.#otherCount += 1;
    else this.#fitting.push(item);
  }

  get text(): string {
    return this.#fitting.join(', ') + (this.#otherCount === 0 ? '' : ` and ${this.#otherCount} more`);
  }
}

/** One note per action and target. */
type NoteGroups = Map<string, { readonly action: string; readonly target: string; readonly details: DetailList }>;

type Definition = CommandDefinition<Command['type']>;

/** An executed command. `firstRevision` is the index in `context.revisions` at which its revisions start. */
type Executed = {
  readonly command: Command;
  readonly definition: Definition;
  readonly firstRevision: number;
  readonly usesOwnLease: boolean;
};

/**
 * Executes a command and audits it by the keys that it changed, whichever operation it came from. Values are never
 * recorded.
 */
export function executeAudited(context: ApplyContext, command: Command, definition: Definition): Work<Outcome> {
  const { revisions, state, actor } = context;
  const firstRevision = revisions.length;
  // Checked before execution, because a revoked lease has no owner.
  const usesOwnLease =
    command.type !== 'put' && 'leaseId' in command && state.auth.leaseOwner(command.leaseId) === actor?.identity;
  const executed = { command, definition, firstRevision, usesOwnLease };
  const work = definition.execute(context, command);
  if (work instanceof Unfinished) return work.map((outcome) => audited(context, executed, outcome));
  return audited(context, executed, work);
}

function audited(context: ApplyContext, executed: Executed, outcome: Outcome): Work<Outcome> {
  if (outcome.type === 'refused' || context.credential === CLUSTER_IDENTITY) return outcome;
  const { command, usesOwnLease } = executed;
  if (usesOwnLease && command.type !== 'leaseRevoke' && command.type !== 'timedEnd') return outcome;
  if (command.type === 'put' && !AUDITED_KEY.test(command.key)) return outcome;
  return new Unfinished(auditChanges(context, executed, outcome));
}

function* auditChanges(context: ApplyContext, executed: Executed, outcome: Outcome): Steps<Outcome> {
  const groups: NoteGroups = new Map();
  const ownNote = executed.definition.audit?.(executed.command) ?? null;
  if (ownNote !== null) addNote(groups, ownNote);
  for (const { events } of context.revisions.slice(executed.firstRevision)) {
    for (const event of events) {
      if (context.pace.isDue()) yield;
      const note = settingNote(event) ?? (executed.usesOwnLease ? null : queueNote(context, event));
      if (note !== null) addNote(groups, note);
    }
  }
  for (const { action, target, details } of groups.values())
    audit(context, 'data', { action, target, detail: details.text });
  return outcome;
}

const keyOf = (event: KeyEvent): string => (event.type === 'put' ? event.record.key : event.key);

function settingNote(event: KeyEvent): AuditNote | null {
  const match = SETTING_KEY.exec(keyOf(event));
  if (match === null) return null;
  const [, target = '', name = ''] = match;
  return { action: 'config.change', target, detail: `${event.type === 'put' ? 'set' : 'delete'} ${name}` };
}

function queueNote({ state, actor }: ApplyContext, event: KeyEvent): AuditNote | null {
  const match = QUEUE_KEY.exec(keyOf(event));
  if (match === null) return null;
  const [, kind = '', target = '', entry = ''] = match;
  if (event.type === 'delete') return { action: `${kind}.force`, target, detail: entry };
  const { leaseId } = event.record;
  const proclaims =
    kind === 'election' &&
    leaseId !== null &&
    leaseId === event.previous?.leaseId &&
    state.auth.leaseOwner(leaseId) === actor?.identity;
  return proclaims ? null : { action: `${kind}.write`, target, detail: entry };
}

/** Targets beyond the limit are listed under the target `*`. */
function addNote(groups: NoteGroups, { action, target, detail }: AuditNote): void {
  const fits = groups.size < MAX_ENTRIES_PER_COMMAND || groups.has(`${action} ${target}`);
  const name = fits ? `${action} ${target}` : action;
  const group = groups.get(name) ?? { action, target: fits ? target : '*', details: new DetailList() };
  group.details.add(fits ? detail : `${target}: ${detail}`);
  groups.set(name, group);
}
