import { isSingleKey, MAX_READ_RECORDS, type Command, type KeyRange } from '@latchkey/state-machine';

/** One log entry holds about this much of a frame; the rest of the frame goes into the next. */
const MAX_BATCH_BYTES = 1024 * 1024;

/** Index after the last write that still fits into the batch that begins at `start`; never `start` itself. */
export function endOfBatch(writes: readonly { readonly command: Command }[], start: number): number {
  let byteCount = 0;
  for (let index = start; index < writes.length; index += 1) {
    const write = writes[index];
    byteCount += write === undefined ? 0 : batchWeight(write.command);
    if (byteCount > MAX_BATCH_BYTES && index > start) return index;
  }
  return writes.length;
}

/**
 * The fixed cost of a command in its batch, besides keys and values. It is also the cost of each record that is read.
 */
const OVERHEAD_BYTES = 96;

/**
 * Estimates the bytes that a command adds to its batch, plus those that every node reads to apply it. Batches are split
 * by this weight, so a transaction that reads the maximum gets its own log entry.
 */
export function batchWeight(command: Command): number {
  switch (command.type) {
    case 'put':
      return OVERHEAD_BYTES + command.key.length + command.value.byteLength;
    case 'syncCommit':
    case 'syncStep':
    case 'syncPlan':
      return MAX_BATCH_BYTES;
    case 'configChange':
    case 'rolloutStart':
    case 'checkStart':
      return command.writes.reduce(
        (sum, { name, value }) => sum + OVERHEAD_BYTES + name.length + (value?.byteLength ?? 0),
        OVERHEAD_BYTES + command.prefix.length + command.comment.length + labelBytes(command),
      );
    case 'readerReport':
      return [...(command.report?.prefixes ?? []), command.report?.path ?? '', command.report?.reason ?? ''].reduce(
        (sum, text) => sum + text.length,
        OVERHEAD_BYTES,
      );
    case 'instanceRegister': {
      const { name, host, version, labels } = command.instance;
      return [name, host, version, ...labels.flat()].reduce((sum, text) => sum + 2 + text.length, OVERHEAD_BYTES);
    }
    case 'rolloutReport':
      return OVERHEAD_BYTES + command.reason.length;
    case 'rolloutAnswer':
      return OVERHEAD_BYTES + [command.reason, command.readerIds, ...Object.values(command.findings)].join().length;
    case 'rolloutEnd':
      return OVERHEAD_BYTES + command.prefix.length + command.comment.length;
    case 'lockEnter':
    case 'timedEnter':
      return command.names.reduce(
        (sum, name) => sum + OVERHEAD_BYTES + name.length + command.value.byteLength,
        8 * command.chain.length,
      );
    case 'queueEnter':
      return OVERHEAD_BYTES + command.name.length + command.value.byteLength;
    case 'delete':
      return rangeWeight(command.range, 0);
    case 'transaction':
      return (
        OVERHEAD_BYTES +
        command.comparisons.reduce(
          (sum, { range, operand }) =>
            sum + rangeWeight(range, 0) + (operand instanceof Uint8Array ? operand.byteLength : 0),
          0,
        ) +
        [...command.success, ...command.failure].reduce(
          (sum, inner) => sum + (inner.type === 'range' ? rangeWeight(inner.range, inner.limit) : batchWeight(inner)),
          0,
        )
      );
    default:
      return OVERHEAD_BYTES;
  }
}

const labelBytes = (command: Command): number => ('plan' in command ? command.plan.labels.flat().join().length : 0);

/** The weight of an operation on a range: its bounds, which are in the entry, and the records that it may read. */
function rangeWeight(range: KeyRange, limit: number): number {
  return range.start.length + (range.end?.length ?? 0) + OVERHEAD_BYTES * recordsRead(range, limit);
}

/** The most records that a read of the range can return. A single key counts as one even if it does not exist. */
function recordsRead(range: KeyRange, limit: number): number {
  if (isSingleKey(range)) return 1;
  return limit === 0 ? MAX_READ_RECORDS : Math.min(limit, MAX_READ_RECORDS);
}
