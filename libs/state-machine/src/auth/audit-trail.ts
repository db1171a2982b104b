import type { ApplyContext } from '../apply/apply-context.js';
import type { Command } from '../commands.js';
import type { KeyEvent } from '../events.js';
import type { Outcome } from '../outcomes.js';
import type { AuditKind } from './audit-log.js';
import { CLUSTER_IDENTITY, tokenIdOf, type AuditNote } from './auth-commands.js';

const MAX_DETAIL_BYTES = 900;
/** One range deletion must not flush the audit log. */
const MAX_ENTRIES_PER_COMMAND = 32;
const SETTING_KEY = /^config\/([^/]*)\/?(.*)$/s;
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

/** As many items as fit in an entry, and the number of the others. */
export function listed(items: readonly string[]): string {
  let bytes = 0;
  const fitting = items.findIndex((item) => (bytes += item.length + ', '.length) > MAX_DETAIL_BYTES);
  return fitting === -1 ? items.join(', ') : `${items.slice(0, fitting).join(', ')} and ${items.length - fitting} more`;
}

/** Executes a command and audits it by the keys that it changed, whichever operation it came from. Values are never recorded. */
export function executeAudited(
  context: ApplyContext,
  command: Command,
  execute: (context: ApplyContext, command: Command) => Outcome,
): Outcome {
  const { revisions, state, actor } = context;
  const firstRevision = revisions.length;
  // Asked first: a revoked lease has no owner afterwards.
  const usesOwnLease =
    command.type !== 'put' && 'leaseId' in command && state.auth.leaseOwner(command.leaseId) === actor?.identity;
  const outcome = execute(context, command);
  if (outcome.type === 'refused' || context.credential === CLUSTER_IDENTITY) return outcome;
  if (usesOwnLease && command.type !== 'leaseRevoke') return outcome;
  const notes = notesOfCommand(command);
  for (const { events } of revisions.slice(firstRevision)) {
    for (const event of events) {
      const note = settingNote(event) ?? (usesOwnLease ? null : queueNote(context, event));
      if (note !== null) notes.push(note);
    }
  }
  if (notes.length > 0) for (const note of grouped(notes)) audit(context, 'data', note);
  return outcome;
}

function notesOfCommand(command: Command): AuditNote[] {
  if (command.type === 'compact') return [{ action: 'history.compact', target: String(command.revision), detail: '' }];
  if (!('prefix' in command)) return [];
  const [, target = '', prefix = ''] = SETTING_KEY.exec(command.prefix) ?? [];
  if (command.type === 'configPurge') return [{ action: 'config.purge', target, detail: command.name }];
  if (command.type === 'configRetention')
    return [{ action: 'config.retention', target, detail: `${command.keptVersions} versions` }];
  if (command.type !== 'configSchema' || command.step === 'announce' || command.step === 'withdraw') return [];
  return [{ action: 'config.schema', target, detail: `${command.step === 'remove' ? 'remove' : 'set'} ${prefix}*` }];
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

/** One note per action and target. Targets beyond the limit are listed under the target `*`. */
function grouped(notes: readonly AuditNote[]): readonly AuditNote[] {
  const groups = new Map<string, { action: string; target: string; details: string[] }>();
  for (const { action, target, detail } of notes) {
    const fits = groups.size < MAX_ENTRIES_PER_COMMAND || groups.has(`${action} ${target}`);
    const name = fits ? `${action} ${target}` : action;
    const group = groups.get(name) ?? { action, target: fits ? target : '*', details: [] };
    group.details.push(fits ? detail : `${target}: ${detail}`);
    groups.set(name, group);
  }
  return Array.from(groups.values(), ({ action, target, details }) => ({ action, target, detail: listed(details) }));
}
