import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import { decodeChoice, decodeList } from '../codec/fields.js';
import {
  MAX_ISSUER_KEYS_BYTES,
  PERMISSIONS,
  RESOURCES,
  type AuditNote,
  type StoredCredential,
  type StoredGrant,
} from './command-types.js';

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

/** Has room for an issuer's keys. */
export const LONG_TEXT: Codec<string> = {
  encode: TEXT.encode,
  decode: (source) => source.text({ minLength: 0, maxLength: MAX_ISSUER_KEYS_BYTES }),
};

const oneOf = <Value>(values: readonly Value[]): Codec<Value> => ({
  encode: (sink, value) => sink.byte(values.indexOf(value)),
  decode: (source) => decodeChoice(source, values),
});

const listOf = <Value>(item: Codec<Value>): Codec<readonly Value[]> => ({
  encode: (sink, values) => {
    sink.varint(values.length);
    for (const value of values) item.encode(sink, value);
  },
  decode: (source) => decodeList(source, item.decode),
});

const PERMISSION = oneOf(PERMISSIONS);
const RESOURCE = oneOf(RESOURCES);
export const TEXTS: Codec<readonly string[]> = listOf(TEXT);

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
