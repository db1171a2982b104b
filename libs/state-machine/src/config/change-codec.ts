import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import { decodeChoice, decodeFlag, decodeList, encodePresence, NAME_LENGTH, TEXT_LENGTH } from '../codec/fields.js';
import { revision } from '../ids.js';
import type { ConfigChangeCommand, SettingsChange, SettingWrite } from './command-types.js';

/** Logs store indexes into this list, so never reorder it. */
const WRITE_KINDS = ['delete', 'set', 'replaceSecret'] as const;

export function encodeChange(sink: ByteSink, command: SettingsChange): void {
  const { prefix, author, comment, requestHash, lock, basis, writes } = command;
  sink.varint(writes.length);
  for (const { name, value, expectedModRevision, replacesSecret } of writes) {
    sink.text(name);
    sink.byte(WRITE_KINDS.indexOf(value === null ? 'delete' : replacesSecret === true ? 'replaceSecret' : 'set'));
    if (value !== null) sink.bytes(value);
    if (encodePresence(sink, expectedModRevision)) sink.varint(expectedModRevision);
  }
  for (const text of [prefix, author, comment, requestHash]) sink.text(text);
  encodeHeldLock(sink, lock);
  if (encodePresence(sink, basis)) {
    sink.varint(basis.revision);
    sink.varint(basis.count);
  }
}

function decodeWrite(source: ByteSource): SettingWrite {
  const name = source.text(NAME_LENGTH);
  const kind = decodeChoice(source, WRITE_KINDS);
  return {
    name,
    value: kind === 'delete' ? null : source.bytes(),
    ...(kind === 'replaceSecret' ? { replacesSecret: true } : {}),
    expectedModRevision: decodeFlag(source) ? revision(source.varint()) : null,
  };
}

export function decodeChange(source: ByteSource): ConfigChangeCommand {
  return {
    type: 'configChange',
    writes: decodeList(source, decodeWrite),
    prefix: source.text(NAME_LENGTH),
    author: source.text(TEXT_LENGTH),
    comment: source.text(TEXT_LENGTH),
    requestHash: source.text(NAME_LENGTH),
    lock: decodeHeldLock(source),
    basis: decodeFlag(source) ? { revision: source.varint(), count: source.varint() } : null,
  };
}

export function encodeHeldLock(sink: ByteSink, lock: SettingsChange['lock']): void {
  if (!encodePresence(sink, lock)) return;
  sink.text(lock.name);
  sink.varint(lock.fencingToken);
}

export const decodeHeldLock = (source: ByteSource): SettingsChange['lock'] =>
  decodeFlag(source) ? { name: source.text(NAME_LENGTH), fencingToken: source.varint() } : null;
