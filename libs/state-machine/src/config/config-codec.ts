import type { ByteSink } from '../codec/byte-sink.js';
import { MalformedCommandBatch, type ByteSource } from '../codec/byte-source.js';
import { revision } from '../ids.js';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../limits.js';
import {
  SCHEMA_STEPS,
  SCHEMA_VERDICTS,
  type ConfigChangeCommand,
  type ConfigCommand,
  type SettingWrite,
  type ValueCommand,
} from './config-commands.js';

export const NAME_LENGTH = { minLength: 0, maxLength: MAX_KEY_BYTES };
export const TEXT_LENGTH = { minLength: 0, maxLength: MAX_VALUE_BYTES };
const WRITE_KINDS = ['delete', 'set', 'replaceSecret'] as const;

/** Writes what follows the command's tag. */
export function encodeConfigCommand(
  sink: ByteSink,
  command: ConfigCommand,
  encodeInner: (sink: ByteSink, inner: ValueCommand) => void,
): void {
  switch (command.type) {
    case 'configChange':
      return encodeChange(sink, command);
    case 'schemaChecked':
      sink.varint(command.schemaRevision);
      sink.byte(SCHEMA_VERDICTS.indexOf(command.verdict));
      return encodeInner(sink, command.command);
    case 'configSchema':
      sink.byte(SCHEMA_STEPS.indexOf(command.step));
      sink.text(command.prefix);
      sink.text(command.schema);
      return sink.varint(command.candidateRevision);
    case 'configPurge':
      sink.text(command.prefix);
      return sink.text(command.name);
    case 'configRetention':
      sink.text(command.prefix);
      return sink.varint(command.keptVersions);
  }
}

/** @throws MalformedCommandBatch */
export function decodeConfigCommand(
  source: ByteSource,
  type: ConfigCommand['type'],
  decodeInner: (source: ByteSource) => ValueCommand,
): ConfigCommand {
  switch (type) {
    case 'configChange':
      return decodeConfigChange(source);
    case 'schemaChecked':
      return {
        type,
        schemaRevision: source.varint(),
        verdict: choice(source, SCHEMA_VERDICTS),
        command: decodeInner(source),
      };
    case 'configSchema':
      return {
        type,
        step: choice(source, SCHEMA_STEPS),
        prefix: source.text(NAME_LENGTH),
        schema: source.text(TEXT_LENGTH),
        candidateRevision: source.varint(),
      };
    case 'configPurge':
      return { type, prefix: source.text(NAME_LENGTH), name: source.text(NAME_LENGTH) };
    case 'configRetention':
      return { type, prefix: source.text(NAME_LENGTH), keptVersions: source.varint() };
  }
}

function encodeChange(sink: ByteSink, command: ConfigChangeCommand): void {
  const { prefix, author, comment, requestHash, lock, basis, writes } = command;
  sink.varint(writes.length);
  for (const { name, value, expectedModRevision, replacesSecret } of writes) {
    sink.text(name);
    sink.byte(WRITE_KINDS.indexOf(value === null ? 'delete' : replacesSecret === true ? 'replaceSecret' : 'set'));
    if (value !== null) sink.bytes(value);
    if (encodePresence(sink, expectedModRevision)) sink.varint(expectedModRevision);
  }
  for (const text of [prefix, author, comment, requestHash]) sink.text(text);
  if (encodePresence(sink, lock)) {
    sink.text(lock.name);
    sink.varint(lock.fencingToken);
  }
  if (encodePresence(sink, basis)) {
    sink.varint(basis.revision);
    sink.varint(basis.count);
  }
}

export function decodeConfigChange(source: ByteSource): ConfigChangeCommand {
  const writes: SettingWrite[] = [];
  for (let left = source.varint(); left > 0; left -= 1) {
    const name = source.text(NAME_LENGTH);
    const kind = choice(source, WRITE_KINDS);
    writes.push({
      name,
      value: kind === 'delete' ? null : source.bytes(),
      ...(kind === 'replaceSecret' ? { replacesSecret: true } : {}),
      expectedModRevision: decodeFlag(source) ? revision(source.varint()) : null,
    });
  }
  return {
    type: 'configChange',
    writes,
    prefix: source.text(NAME_LENGTH),
    author: source.text(TEXT_LENGTH),
    comment: source.text(TEXT_LENGTH),
    requestHash: source.text(NAME_LENGTH),
    lock: decodeFlag(source) ? { name: source.text(NAME_LENGTH), fencingToken: source.varint() } : null,
    basis: decodeFlag(source) ? { revision: source.varint(), count: source.varint() } : null,
  };
}

export function encodePresence<Value>(sink: ByteSink, value: Value | null): value is Value {
  sink.byte(Number(value !== null));
  return value !== null;
}

export const decodeFlag = (source: ByteSource): boolean => choice(source, [false, true]);

function choice<Value>(source: ByteSource, values: readonly Value[]): Value {
  const value = values[source.byte()];
  if (value === undefined) throw new MalformedCommandBatch('unknown choice in a configuration record');
  return value;
}
