import { SECRET_MASK, type WireDifference } from '@latchkey/contracts';
import { isSecretValue, SECRET_MARKER } from '@latchkey/state-machine';

const MASK_JSON = Buffer.from(JSON.stringify(SECRET_MASK));
const MARKER = Buffer.from(SECRET_MARKER);

type Sides = Pick<WireDifference, 'before' | 'after'>;

export const isSecretSide = (value: Uint8Array | null): boolean => value !== null && isSecretValue(value);

/**
 * A change with its masked sides, marked so that a client reports `secret: true`. Every mask in a diff must pass through here,
 * or a script would copy it as a value. Returns the same object if neither side is masked.
 */
export function markedChange(change: WireDifference, shown: Sides): WireDifference {
  if (shown.before === change.before && shown.after === change.after) return change;
  if (isSecretSide(change.before) || isSecretSide(change.after)) return { ...change, ...shown };
  // The SDK of 1.0 reports `secret: true` by the marker.
  const marked = (value: Uint8Array | null): Uint8Array | null => (value && MASK_JSON.equals(value) ? MARKER : value);
  return { key: change.key, before: marked(shown.before), after: marked(shown.after), storedPlain: true };
}

/** The masked sides of a change, for a result in which the marker means that the setting is encrypted. */
export function unmarkedSides({ before, after, storedPlain }: WireDifference): Sides {
  const unmarked = (value: Uint8Array | null): Uint8Array | null =>
    storedPlain && isSecretSide(value) ? MASK_JSON : value;
  return { before: unmarked(before), after: unmarked(after) };
}
