import { ByteCounter, ByteWriter } from '../codec/byte-sink.js';
import { ByteSource } from '../codec/byte-source.js';
import { outcomeBytes, RECORD_BYTES } from './outcome-bytes.js';
import { decodeOutcome } from '../codec/outcome-decoder.js';
import { encodeOutcome } from '../codec/outcome-encoder.js';
import type { OperationOutcome, Outcome } from '../outcomes.js';

/** An outcome as it is remembered: itself, or its encoding. */
export type KeptOutcome = Outcome | Uint8Array;

/** With fewer it takes little memory, whatever they are. */
const MIN_ENCODED_RESPONSES = 32;

/**
 * The limits of what is remembered count records. Beside them each response of a transaction takes about as much memory as a record
 * without its value, but a few bytes only in the encoding: which is what is kept where the responses would be the larger part.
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

/** What was kept; may be made anew for each look. */
export const outcomeOf = (kept: KeptOutcome): Outcome =>
  kept instanceof Uint8Array ? decodeOutcome(new ByteSource(kept)) : kept;

const responseCount = (outcome: Outcome | OperationOutcome): number =>
  outcome.type === 'transaction'
    ? outcome.responses.reduce((sum, response) => sum + responseCount(response), outcome.responses.length)
    : 0;
