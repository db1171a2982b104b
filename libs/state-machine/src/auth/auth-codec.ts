import type { ByteSink } from '../codec/byte-sink.js';
import { MalformedCommandBatch, type ByteSource } from '../codec/byte-source.js';
import { assertNever } from '../invariant.js';
import {
  ISSUE_REASONS,
  PERMISSIONS,
  RESOURCES,
  ROLE_STEPS,
  type AuditNote,
  type AuthCommand,
  type StoredCredential,
  type StoredGrant,
} from './auth-commands.js';

export const MAX_AUTH_TEXT_BYTES = 1_024;
const TEXT_LENGTH = { minLength: 0, maxLength: MAX_AUTH_TEXT_BYTES };

export type Codec<Value> = {
  readonly encode: (sink: ByteSink, value: Value) => void;
  /** @throws MalformedCommandBatch */
  readonly decode: (source: ByteSource) => Value;
};

export const TEXT: Codec<string> = {
  encode: (sink, text) => sink.text(text),
  decode: (source) => source.text(TEXT_LENGTH),
};

const oneOf = <Value>(values: readonly Value[]): Codec<Value> => ({
  encode: (sink, value) => sink.byte(values.indexOf(value)),
  decode: (source) => {
    const value = values[source.byte()];
    if (value === undefined) throw new MalformedCommandBatch(`not one of ${values.join(', ')}`);
    return value;
  },
});

const listOf = <Value>(item: Codec<Value>): Codec<readonly Value[]> => ({
  encode: (sink, values) => {
    sink.varint(values.length);
    for (const value of values) item.encode(sink, value);
  },
  decode: (source) => {
    const values: Value[] = [];
    for (let left = source.varint(); left > 0; left -= 1) values.push(item.decode(source));
    return values;
  },
});

const FLAG = oneOf([false, true]);
const PERMISSION = oneOf(PERMISSIONS);
const RESOURCE = oneOf(RESOURCES);
const REASON = oneOf(ISSUE_REASONS);
const STEP = oneOf(ROLE_STEPS);
const TEXTS = listOf(TEXT);

export const GRANTS: Codec<readonly StoredGrant[]> = listOf({
  encode: (sink, { permission, resource, name }) => {
    PERMISSION.encode(sink, permission);
    RESOURCE.encode(sink, resource);
    sink.text(name);
  },
  decode: (source) => ({
    permission: PERMISSION.decode(source),
    resource: RESOURCE.decode(source),
    name: TEXT.decode(source),
  }),
});

export const CREDENTIAL: Codec<StoredCredential> = {
  encode: (sink, { identity, roles, createdAtMs, expiresAtMs }) => {
    sink.text(identity);
    TEXTS.encode(sink, roles);
    sink.varint(createdAtMs);
    sink.varint(expiresAtMs);
  },
  decode: (source) => ({
    identity: TEXT.decode(source),
    roles: TEXTS.decode(source),
    createdAtMs: source.varint(),
    expiresAtMs: source.varint(),
  }),
};

export const NOTE: Codec<AuditNote> = {
  encode: (sink, { action, target, detail }) => {
    for (const text of [action, target, detail]) sink.text(text);
  },
  decode: (source) => ({ action: TEXT.decode(source), target: TEXT.decode(source), detail: TEXT.decode(source) }),
};

export function encodeAuthCommand(sink: ByteSink, command: AuthCommand): void {
  if (command.type === 'auditNote') return NOTE.encode(sink, command);
  FLAG.encode(sink, command.force);
  switch (command.type) {
    case 'authIssue':
      REASON.encode(sink, command.reason);
      for (const text of [command.credential, command.identity, command.node]) sink.text(text);
      TEXTS.encode(sink, command.roles);
      return sink.varint(command.ttlMs);
    case 'authRevoke':
      return sink.text(command.credential);
    case 'authRole':
      STEP.encode(sink, command.step);
      sink.text(command.name);
      return GRANTS.encode(sink, command.grants);
    default:
      return assertNever(command);
  }
}

/** @throws MalformedCommandBatch */
export function decodeAuthCommand(source: ByteSource, type: AuthCommand['type']): AuthCommand {
  if (type === 'auditNote') return { type, ...NOTE.decode(source) };
  const force = FLAG.decode(source);
  switch (type) {
    case 'authIssue':
      return {
        type,
        force,
        reason: REASON.decode(source),
        credential: TEXT.decode(source),
        identity: TEXT.decode(source),
        node: TEXT.decode(source),
        roles: TEXTS.decode(source),
        ttlMs: source.varint(),
      };
    case 'authRevoke':
      return { type, force, credential: TEXT.decode(source) };
    case 'authRole':
      return { type, force, step: STEP.decode(source), name: TEXT.decode(source), grants: GRANTS.decode(source) };
    default:
      return assertNever(type);
  }
}
