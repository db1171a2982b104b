import type { ByteSink } from '../codec/byte-sink.js';
import { MalformedCommandBatch, type ByteSource } from '../codec/byte-source.js';
import { decodeFlag, NAME_LENGTH } from '../config/config-codec.js';
import { LOCK_MODES, type LockCommand } from './lock-commands.js';

/** Writes what follows the command's tag. */
export function encodeLockCommand(sink: ByteSink, command: LockCommand): void {
  sink.leaseId(command.leaseId);
  sink.text(command.caller);
  if (command.type === 'lockLeave') {
    sink.text(command.name);
    return sink.byte(Number(command.onlyIfWaiting));
  }
  const { terms, chain } = command;
  sink.byte(LOCK_MODES.indexOf(terms.mode));
  sink.varint(terms.weight);
  sink.varint(terms.permits);
  sink.varint(terms.delayMs);
  sink.varint(chain.length);
  for (const token of chain) sink.varint(token);
  encodeNames(sink, command.names);
  sink.byte(Number(command.wait));
  sink.bytes(command.value);
}

/** @throws MalformedCommandBatch */
export function decodeLockCommand(source: ByteSource, type: LockCommand['type']): LockCommand {
  const leaseId = source.leaseId();
  const caller = source.text(NAME_LENGTH);
  if (type === 'lockLeave')
    return { type, leaseId, caller, name: source.text(NAME_LENGTH), onlyIfWaiting: decodeFlag(source) };
  const mode = LOCK_MODES[source.byte()];
  if (mode === undefined) throw new MalformedCommandBatch('unknown lock mode');
  const terms = { mode, weight: source.varint(), permits: source.varint(), delayMs: source.varint() };
  const chain: number[] = [];
  for (let left = source.varint(); left > 0; left -= 1) chain.push(source.varint());
  return {
    type,
    leaseId,
    caller,
    terms,
    chain,
    names: decodeNames(source),
    wait: decodeFlag(source),
    value: source.bytes(),
  };
}

export function encodeNames(sink: ByteSink, names: readonly string[]): void {
  sink.varint(names.length);
  for (const name of names) sink.text(name);
}

export function decodeNames(source: ByteSource): string[] {
  const names: string[] = [];
  for (let left = source.varint(); left > 0; left -= 1) names.push(source.text(NAME_LENGTH));
  return names;
}
