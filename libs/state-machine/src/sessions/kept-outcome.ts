import { ByteCounter, ByteWriter } from '../codec/byte-sink.js';
import { ByteSource } from '../codec/byte-source.js';
import { outcomeBytes, RECORD_BYTES } from './outcome-bytes.js';
import { decodeOutcome } from '../codec/outcome-decoder.js';
import { encodeOutcome } from '../codec/outcome-encoder.js';
import type { OperationOutcome, Outcome } from '../outcomes.js';

/** A cached outcome, either as an object or encoded. */
export type KeptOutcome = Outcome | Uint8Array;

/** An outcome with fewer responses is never encoded, because their overhead is small. */
const MIN_ENCODED_RESPONSES = 32;

/**
 * Chooses the form in which to cache an outcome. The cache limits count only records. But each response of a
 * transaction takes about as much memory as a record without its value, and only a few bytes when encoded. So an
 * outcome is encoded if its responses would take more memory than its records.
 */
export function keepOutcome(outcome: Outcome): KeptOutcome {
  const responses = responseCount(outcome);
  if (responses < MIN_ENCODED_RESPONSES || responses * RECORD_BYTES < outcomeBytes(outcome)) return outcome;
  const counter = new ByteCounter();
  encodeOutcome(counter, outcome);
  const writer = new ByteWriter(counter.size);
  encodeOutcome(writer, outcome);
  return writer.finish();
}

/** Returns the cached outcome. An encoded one is decoded on every call. */
export const outcomeOf = (kept: KeptOutcome): Outcome =>
  kept instanceof Uint8Array ? decodeOutcome(new ByteSource(kept)) : kept;

const responseCount = (outcome: Outcome | OperationOutcome): number =>
  outcome.type === 'transaction'
    ? outcome.responses.reduce((sum, response) => sum + responseCount(response), outcome.responses.length)
    : 0;
