import { invariant } from '../invariant.js';
import { BEHAVIOURS, CURRENT_BEHAVIOUR, isBehaviour, type Behaviour } from './behaviour-flags.js';

/** The behaviour under which a log entry is applied. @throws StateInvariantViolation if it predates the first release */
export function behaviourOf({ index, command }: { readonly index: number; readonly command: Uint8Array }): Behaviour {
  const number = command[0] ?? 0;
  if (isBehaviour(number)) return number;
  // Such an entry once took effect, so skipping it as malformed would lose its writes.
  invariant(
    number === 0 || number > BEHAVIOURS.base,
    `log entry ${index} has behaviour ${number}, which only builds before Latchkey 0.1.0 wrote; ` +
      'back up the cluster with Latchkey 1.0.0, and restore that backup',
  );
  // An entry with any other number is malformed under every behaviour.
  return CURRENT_BEHAVIOUR;
}
