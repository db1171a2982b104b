import { at } from '../at.js';
import { CURRENT_BEHAVIOUR, type Behaviour } from '../migrations/behaviour-flags.js';
import { ByteCounter, ByteWriter, type ByteSink } from './byte-sink.js';
import { MalformedCommandBatch, type ByteSource } from './byte-source.js';
import { decodeCommand, encodeCommand } from '../command-table.js';
import type { Command, CommandBatch, CommandOrigin } from '../commands.js';
import { assertNever, invariant } from '../invariant.js';
import { MAX_IDEMPOTENCY_KEY_LENGTH } from '../limits.js';
import { TEXT } from '../auth/auth-codec.js';

/** Logs store indexes into this list, so never change or reuse a position. */
const ORIGIN_TYPES = ['none', 'session', 'idempotencyKey'] as const satisfies readonly CommandOrigin['type'][];
/** In place of an origin type: a credential follows, and then the origin type. */
const CREDENTIAL_TAG = 64;
/** In place of the type `session`: after the commands comes the sequence that each follows. */
const ORDERED_SESSION_TAG = 66;
const IDEMPOTENCY_KEY_LENGTH = { minLength: 1, maxLength: MAX_IDEMPOTENCY_KEY_LENGTH };

/**
 * Encodes the payload of a log entry: behaviour number, credential if any, origin, number of commands, commands. In a
 * session's batch, each command is preceded by its sequence number. A batch has exactly one valid encoding. The size is
 * computed first, so that one allocation is enough.
 * Lengths are not checked here: a key that is too long makes the whole batch MALFORMED when it is applied.
 * @throws StateInvariantViolation for input that the API layer must reject: a number that is fractional, negative or
 *   above 2^53; a character above 255 in a key, name or idempotency key; a wrong number of sequences
 */
export function encodeCommandBatch(batch: CommandBatch, behaviour: Behaviour = CURRENT_BEHAVIOUR): Uint8Array {
  const writer = new ByteWriter(1 + bodySize(batch));
  writer.byte(behaviour);
  encodeBody(writer, batch);
  return writer.finish();
}

/** The body of a batch is what follows its behaviour number. */
export function bodySize(batch: CommandBatch): number {
  const counter = new ByteCounter();
  encodeBody(counter, batch);
  return counter.size;
}

/**
 * Values may be views of the source's bytes, so the caller must not modify those afterwards. In a buffer above
 * `KEPT_BUFFER_BYTES`, medium-sized values are views of shared copies of up to 16 KiB instead. Always use `byteOffset`
 * when accessing a value's `buffer`.
 * @throws MalformedCommandBatch for everything that `encodeBody` could not have written in `size` bytes
 */
export function decodeBody(source: ByteSource, size: number): CommandBatch {
  const after = source.remaining - size;
  const tag = source.byte();
  const credential = tag === CREDENTIAL_TAG ? TEXT.decode(source) : null;
  const originTag = credential === null ? tag : source.byte();
  const batch = decodeBatch(source, originTag);
  if (source.remaining !== after) throw new MalformedCommandBatch(`${source.remaining - after} bytes too many`);
  return credential === null ? batch : { origin: { ...batch.origin, credential }, commands: batch.commands };
}

export function encodeBody(sink: ByteSink, { origin, commands }: CommandBatch): void {
  if (origin.credential !== undefined) {
    sink.byte(CREDENTIAL_TAG);
    sink.text(origin.credential);
  }
  const follows = origin.type === 'session' ? origin.follows : undefined;
  sink.byte(follows === undefined ? ORIGIN_TYPES.indexOf(origin.type) : ORDERED_SESSION_TAG);
  switch (origin.type) {
    case 'none':
      return encodeCommands(sink, commands, null);
    case 'session':
      invariant(origin.sequences.length === commands.length, 'a session gives each command a sequence');
      sink.leaseId(origin.leaseId);
      sink.varint(origin.acknowledgedThrough);
      encodeCommands(sink, commands, origin.sequences);
      if (follows !== undefined) for (const index of commands.keys()) sink.varint(at(follows, index));
      return;
    case 'idempotencyKey':
      sink.text(origin.idempotencyKey);
      return encodeCommands(sink, commands, null);
    default:
      return assertNever(origin);
  }
}

function encodeCommands(sink: ByteSink, commands: readonly Command[], sequences: readonly number[] | null): void {
  sink.varint(commands.length);
  let position = 0;
  for (const command of commands) {
    if (sequences !== null) sink.varint(sequences[position] ?? 0);
    encodeCommand(sink, command);
    position += 1;
  }
}

function decodeBatch(source: ByteSource, originTag: number): CommandBatch {
  const isOrdered = originTag === ORDERED_SESSION_TAG;
  const originType = isOrdered ? 'session' : ORIGIN_TYPES[originTag];
  switch (originType) {
    case 'none':
      return { origin: { type: 'none' }, commands: decodeCommands(source, source.varint(), null) };
    case 'session': {
      const leaseId = source.leaseId();
      const acknowledgedThrough = source.varint();
      const sequences = listOf<number>(source, source.varint());
      const commands = decodeCommands(source, sequences.length, sequences);
      const origin = { type: originType, leaseId, acknowledgedThrough, sequences };
      return { origin: isOrdered ? { ...origin, follows: sequences.map(() => source.varint()) } : origin, commands };
    }
    case 'idempotencyKey': {
      const idempotencyKey = source.text(IDEMPOTENCY_KEY_LENGTH);
      return { origin: { type: originType, idempotencyKey }, commands: decodeCommands(source, source.varint(), null) };
    }
    case undefined:
      throw new MalformedCommandBatch('unknown type of origin');
    default:
      return assertNever(originType);
  }
}

function decodeCommands(source: ByteSource, count: number, sequences: number[] | null): Command[] {
  const commands = listOf<Command>(source, count);
  for (let index = 0; index < count; index += 1) {
    if (sequences !== null) sequences[index] = source.varint();
    commands[index] = decodeCommand(source);
  }
  return commands;
}

/** Most batches have one command, and the first `push` would allocate room for 17. */
function listOf<Item>(source: ByteSource, length: number): Item[] {
  if (length > source.remaining) throw new MalformedCommandBatch('the bytes end too early');
  // oxlint-disable-next-line unicorn/no-new-array -- `Array.from` would call a function for each slot
  return new Array<Item>(length);
}
