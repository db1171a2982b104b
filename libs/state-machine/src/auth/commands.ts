import type { ApplyContext } from '../apply/apply-context.js';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { decodeChoice, decodeFlag } from '../codec/fields.js';
import type { CommandDefinition, CommandTable } from '../command-definition.js';
import type { Command, CommandOf } from '../commands.js';
import { rowValue } from '../config/config-rows.js';
import { refusal } from '../refusal.js';
import { audit } from './audit-trail.js';
import { changeRole, issue, revoke, type AuthResult } from './auth-changes.js';
import { GRANTS, NOTE, TEXT, TEXTS } from './auth-codec.js';
import { ISSUE_REASONS, ROLE_STEPS, type AuthCommand } from './command-types.js';
import { ISSUER_KEYS, LOGIN } from './login.js';
import { ADMIN_ONLY } from './needs.js';

type AuthDefinition<Type extends AuthCommand['type']> = Pick<
  CommandDefinition<Type>,
  'tag' | 'since' | 'encode' | 'decode'
> & {
  readonly change: (context: ApplyContext, command: CommandOf<Type>) => AuthResult;
};

export const AUTH_COMMANDS: CommandTable<AuthCommand['type']> = {
  authIssue: administrative<'authIssue'>({
    tag: 64,
    since: BEHAVIOURS.clusterVersion,
    encode: (sink, { force, reason, credential, identity, node, roles, ttlMs }) => {
      sink.byte(Number(force));
      sink.byte(ISSUE_REASONS.indexOf(reason));
      for (const text of [credential, identity, node]) sink.text(text);
      TEXTS.encode(sink, roles);
      sink.varint(ttlMs);
    },
    decode: (source) => ({
      type: 'authIssue',
      force: decodeFlag(source),
      reason: decodeChoice(source, ISSUE_REASONS),
      credential: TEXT.decode(source),
      identity: TEXT.decode(source),
      node: TEXT.decode(source),
      roles: TEXTS.decode(source),
      ttlMs: source.varint(),
    }),
    change: issue,
  }),
  authLogin: LOGIN,
  authIssuerKeys: ISSUER_KEYS,
  authRevoke: administrative<'authRevoke'>({
    tag: 65,
    since: BEHAVIOURS.clusterVersion,
    encode: (sink, { force, credential }) => {
      sink.byte(Number(force));
      sink.text(credential);
    },
    decode: (source) => ({ type: 'authRevoke', force: decodeFlag(source), credential: TEXT.decode(source) }),
    change: revoke,
  }),
  authRole: administrative<'authRole'>({
    tag: 66,
    since: BEHAVIOURS.clusterVersion,
    encode: (sink, { force, step, name, grants }) => {
      sink.byte(Number(force));
      sink.byte(ROLE_STEPS.indexOf(step));
      sink.text(name);
      GRANTS.encode(sink, grants);
    },
    decode: (source) => ({
      type: 'authRole',
      force: decodeFlag(source),
      step: decodeChoice(source, ROLE_STEPS),
      name: TEXT.decode(source),
      grants: GRANTS.decode(source),
    }),
    change: changeRole,
  }),
  auditNote: administrative<'auditNote'>({
    tag: 67,
    since: BEHAVIOURS.clusterVersion,
    encode: NOTE.encode,
    decode: (source) => ({ type: 'auditNote', ...NOTE.decode(source) }),
    change: (_context, note) => note,
  }),
};

/**
 * Defines a command for administrators. Such commands ignore the quota, because an operator must be able to log in and
 * revoke credentials in a full cluster.
 */
function administrative<Type extends AuthCommand['type']>({
  tag,
  since,
  encode,
  decode,
  change,
}: AuthDefinition<Type>): CommandDefinition<Type> {
  return {
    tag,
    since,
    needs: () => ADMIN_ONLY,
    // `execute` writes the audit note, because it depends on the state and is needed even with authentication off.
    audit: null,
    encode,
    decode,
    execute: (context, command) => {
      const { auth, hash, keySpace } = context.state;
      const result = change(context, command);
      if (typeof result === 'string') return refusal(result);
      hash.mixBytes(rowValue((sink) => encode(sink, command)));
      const { type }: Command = command;
      if (type !== 'auditNote') auth.changed();
      audit(context, 'administration', result);
      // The remaining commands of this entry must see the changed permissions.
      context.actor = auth.isEnabled ? auth.actor(context.credential, context.proposedAtMs) : null;
      return { type: 'clusterUpdated', revision: keySpace.revision };
    },
    work: () => 1,
  };
}
